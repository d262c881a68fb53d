"""Converts all-MiniLM-L6-v2 to a GGUF model of twice its width, whose vectors have 768 dimensions.

Every hidden unit and attention head is there twice, so the similarities between texts stay those of the original.

usage: widen.py MODEL-DIRECTORY OUTPUT
"""

import importlib
import sys
from pathlib import Path

# These packages exist only in the environment that `run` creates, where the type checker does not look.
gguf, numpy, safetensors = map(importlib.import_module, ["gguf", "numpy", "safetensors.numpy"])
WIDTH, LAYERS, HEADS, INNER_WIDTH = 384, 6, 12, 1536


def token(entry: str) -> str:
    """Spells a WordPiece token as llama.cpp does, which marks the beginning of a word instead of its continuation."""
    if entry.startswith("[") and entry.endswith("]"):
        return entry
    return entry[2:] if entry.startswith("##") else "\u2581" + entry


def main(directory: Path, output: Path) -> None:
    partial = output.with_suffix(".partial")
    writer = gguf.GGUFWriter(partial, "bert")
    writer.add_context_length(512)
    writer.add_embedding_length(2 * WIDTH)
    writer.add_feed_forward_length(INNER_WIDTH)
    writer.add_block_count(LAYERS)
    writer.add_head_count(2 * HEADS)
    writer.add_layer_norm_eps(1e-12)
    writer.add_causal_attention(False)
    writer.add_pooling_type(gguf.PoolingType.MEAN)
    writer.add_tokenizer_model("bert")
    writer.add_token_list([token(entry) for entry in (directory / "vocab.txt").read_text("utf-8").split("\n")[:-1]])
    writer.add_token_type_count(2)
    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.BERT, LAYERS)
    for name, tensor in safetensors.load_file(directory / "model.safetensors").items():
        if name.startswith("pooler.") or name.endswith("position_ids"):
            continue
        is_layer_matrix = tensor.ndim == 2 and name.startswith("encoder.")
        # A matrix that reads the doubled units sums each of them twice.
        scale = 0.5 if is_layer_matrix and tensor.shape[1] == WIDTH else 1
        wide = numpy.tile(tensor * scale, [2 if length == WIDTH else 1 for length in tensor.shape])
        writer.add_tensor(names.get_name(name, try_suffixes=(".weight", ".bias")), wide.astype(numpy.float32))
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()
    partial.rename(output)


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
