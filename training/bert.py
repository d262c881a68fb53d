"""The encoder of the two MiniLM models, and the judge that an adapter makes of the reranker.

Mneme computes the same in Swift, so the two must agree on the tensors' names and shapes, and on the input.
"""
# mypy: disable-error-code=import
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import torch
from safetensors.torch import load_file, save_file
from tokenizers import BertWordPieceTokenizer
from torch import Tensor
from torch.nn import functional

LAYERS = 6
HEADS = 12
WIDTH = 384
RANK = 8
MAX_TOKENS = 128
# Lower IDs are special tokens, punctuation and single characters. Of those, only the digits can count as shared.
FIRST_WORD = 1996
DIGITS = range(1014, 1024)
LAYER_LINEARS = [
    "attention.self.query",
    "attention.self.key",
    "attention.self.value",
    "attention.output.dense",
    "intermediate.dense",
    "output.dense",
]
LINEARS = [f"encoder.layer.{layer}.{name}" for layer in range(LAYERS) for name in LAYER_LINEARS]
INFERENCE_BATCH = 16

# The input of an encoder: one text, or two.
Texts = tuple[str, ...]


@dataclass
class Tokens:
    """A padded batch, with a row for each input."""

    ids: Tensor
    segments: Tensor
    is_text: Tensor

    def is_shared(self) -> Tensor:
        """Marks the words and digits that the other segment has too."""
        same_id = self.ids[:, :, None] == self.ids[:, None]
        other_segment = self.segments[:, :, None] != self.segments[:, None]
        is_digit = (self.ids >= DIGITS.start) & (self.ids < DIGITS.stop)
        return (same_id & other_segment).any(2) & ((self.ids >= FIRST_WORD) | is_digit)


class Encoder:
    """A BERT encoder with frozen weights."""

    def __init__(self, folder: Path) -> None:
        stored = load_file(folder / "model.safetensors")
        self.weights: dict[str, Tensor] = {name.removeprefix("bert."): tensor for name, tensor in stored.items()}
        self.tokenizer = BertWordPieceTokenizer(str(folder / "vocab.txt"))
        self.tokenizer.enable_truncation(MAX_TOKENS)

    def length(self, texts: Texts) -> int:
        return len(self.tokenizer.encode(*texts))

    def tokens(self, inputs: Sequence[Texts]) -> Tokens:
        encodings = [self.tokenizer.encode(*texts) for texts in inputs]
        longest = max(map(len, encodings))
        for encoding in encodings:
            encoding.pad(longest)
        return Tokens(
            ids=torch.tensor([encoding.ids for encoding in encodings]),
            segments=torch.tensor([encoding.type_ids for encoding in encodings]),
            is_text=torch.tensor([encoding.attention_mask for encoding in encodings]).bool(),
        )

    def embeddings(self, tokens: Tokens) -> Tensor:
        words = self.weights["embeddings.word_embeddings.weight"][tokens.ids]
        positions = self.weights["embeddings.position_embeddings.weight"][:tokens.ids.shape[1]]
        segments = self.weights["embeddings.token_type_embeddings.weight"][tokens.segments]
        return words + positions + segments

    def linear(self, states: Tensor, name: str) -> Tensor:
        return functional.linear(states, self.weights[f"{name}.weight"], self.weights[f"{name}.bias"])

    def normalised(self, states: Tensor, name: str) -> Tensor:
        weight = self.weights[f"{name}.LayerNorm.weight"]
        bias = self.weights[f"{name}.LayerNorm.bias"]
        return functional.layer_norm(states, [WIDTH], weight, bias, eps=1e-12)

    def layer(self, wanted: Tensor, states: Tensor, is_text: Tensor, name: str) -> Tensor:
        """Returns the next states of the `wanted` tokens, which attend to all `states`."""
        def heads(rows: Tensor, part: str) -> Tensor:
            return self.linear(rows, f"{name}.attention.self.{part}").unflatten(-1, (HEADS, -1)).transpose(1, 2)

        mixed = functional.scaled_dot_product_attention(
            heads(wanted, "query"), heads(states, "key"), heads(states, "value"), is_text[:, None, None])
        attended = self.linear(mixed.transpose(1, 2).flatten(2), f"{name}.attention.output.dense")
        attended = self.normalised(wanted + attended, f"{name}.attention.output")
        wide = functional.gelu(self.linear(attended, f"{name}.intermediate.dense"))
        return self.normalised(attended + self.linear(wide, f"{name}.output.dense"), f"{name}.output")

    def states(self, tokens: Tokens, first_only: bool = False) -> Tensor:
        """Returns the last layer's states of all tokens, or only of each input's first."""
        states = self.normalised(self.embeddings(tokens), "embeddings")
        for layer in range(LAYERS):
            wanted = states[:, :1] if first_only and layer == LAYERS - 1 else states
            states = self.layer(wanted, states, tokens.is_text, f"encoder.layer.{layer}")
        return states

    def output(self, tokens: Tokens) -> Tensor:
        """Returns each input's unit vector."""
        return functional.normalize((self.states(tokens) * tokens.is_text[..., None]).sum(1))

    def infer(self, inputs: Sequence[Texts]) -> Tensor:
        """Returns the output for any number of inputs, without gradients. Batches of like lengths save padding."""
        order = torch.tensor([self.length(texts) for texts in inputs]).argsort(stable=True)
        with torch.no_grad():
            outputs = [self.output(self.tokens([inputs[n] for n in batch])) for batch in order.split(INFERENCE_BATCH)]
        return torch.cat(outputs)[order.argsort()]


class Judge(Encoder):
    """The reranker with an adapter: a low-rank term for each linear layer, an embedding of shared words, and a head."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.adapter: dict[str, Tensor] = {
            "shared": torch.zeros(2, WIDTH),
            "head.weight": torch.zeros(WIDTH),
            "head.bias": torch.zeros(1),
        }
        for name in LINEARS:
            outputs, inputs = self.weights[f"{name}.weight"].shape
            self.adapter[f"{name}.down"] = torch.randn(inputs, RANK) / inputs**0.5
            self.adapter[f"{name}.up"] = torch.zeros(RANK, outputs)

    def embeddings(self, tokens: Tokens) -> Tensor:
        shared = functional.embedding(tokens.segments, self.adapter["shared"])
        return super().embeddings(tokens) + tokens.is_shared()[..., None] * shared

    def linear(self, states: Tensor, name: str) -> Tensor:
        rows = states.flatten(0, 1)
        result = super().linear(rows, name)
        result.addmm_(rows @ self.adapter[f"{name}.down"], self.adapter[f"{name}.up"])
        return result.unflatten(0, states.shape[:2])

    def output(self, tokens: Tokens) -> Tensor:
        """Returns for each pair the logit that its second text replaces its first."""
        return self.states(tokens, first_only=True)[:, 0] @ self.adapter["head.weight"] + self.adapter["head.bias"]

    def load(self, path: Path) -> None:
        self.adapter = {name: tensor.float() for name, tensor in load_file(path).items()}

    def save(self, path: Path) -> None:
        save_file({name: tensor.detach().half() for name, tensor in self.adapter.items()}, path)
