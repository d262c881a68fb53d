#!/usr/bin/env python3
"""Trains the judge, which tells whether a later fact replaces an earlier one. `make judge` runs it.

The judge is the default reranker with a low-rank adapter, one more embedding and a new head. Training takes about
twenty minutes on one core. Never train on the sets of bench/changes or bench/month: they measure the result.
"""
# mypy: disable-error-code=import
import argparse
import os
from pathlib import Path
from random import Random

import torch
from torch.nn import functional

from bert import Encoder, Judge
from pairs import Corpus
from patterns import Pair

EPOCHS = 6
BATCH = 16
RATE = 1.5e-3
WARM_UP_SHARE = 0.06
# The pairs of an epoch besides the written ones. The hardest are chosen from a pool of unrelated facts.
PATTERN_PAIRS = 1100
STATEMENT_PAIRS = 400
HARDEST_PAIRS = 500
POOL_PAIRS = 3200
# Changes are the rarer kind of pair.
CHANGE_WEIGHT = 2
LABEL_SMOOTHING = 0.005


def batches_of_epoch(corpus: Corpus, judge: Judge, epoch: int, chance: Random) -> list[list[Pair]]:
    """Returns the batches in random order. Each has pairs of about one length, which saves padding."""
    pairs = corpus.from_lines() + corpus.from_patterns(PATTERN_PAIRS) + corpus.from_statements(STATEMENT_PAIRS)
    if epoch > 0:
        pairs += corpus.hardest(HARDEST_PAIRS, POOL_PAIRS, judge)
    pairs.sort(key=lambda pair: judge.length((pair.earlier, pair.later)) + chance.uniform(0, 3))
    batches = [pairs[first:first + BATCH] for first in range(0, len(pairs), BATCH)]
    chance.shuffle(batches)
    return batches


def loss_of(batch: list[Pair], judge: Judge, chance: Random) -> torch.Tensor:
    def as_typed(text: str) -> str:
        return text.rstrip(".") if chance.random() < 0.3 else text

    logits = judge.output(judge.tokens([(as_typed(pair.earlier), as_typed(pair.later)) for pair in batch]))
    labels = torch.tensor([float(pair.is_change) for pair in batch])
    targets = labels.clamp(LABEL_SMOOTHING, 1 - LABEL_SMOOTHING)
    return functional.binary_cross_entropy_with_logits(logits, targets, 1 + (CHANGE_WEIGHT - 1) * labels)


def train(judge: Judge, corpus: Corpus, chance: Random) -> None:
    trained = [tensor.requires_grad_() for tensor in judge.adapter.values()]
    optimiser = torch.optim.AdamW(trained, RATE, weight_decay=0.01, fused=True)
    for epoch in range(EPOCHS):
        batches = batches_of_epoch(corpus, judge, epoch, chance)
        total = 0.0
        for step, batch in enumerate(batches):
            done = (epoch + step / len(batches)) / EPOCHS
            optimiser.param_groups[0]["lr"] = RATE * min(0.02 + done / WARM_UP_SHARE, 1 - done)
            loss = loss_of(batch, judge, chance)
            optimiser.zero_grad()
            loss.backward()
            torch.nn.utils.clip_grad_norm_(trained, 1, foreach=True)
            optimiser.step()
            total += loss.item()
        print(f"epoch {epoch + 1} of {EPOCHS}: loss {total / len(batches):.3f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("models", type=Path, help="the folder of `mneme model fetch`")
    parser.add_argument("output", type=Path, help="the adapter's file")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument(
        "--more-styles", action="store_true",
        help="also learn from working notes and users' own words; this finds more changes, and demotes more true facts")
    arguments = parser.parse_args()
    os.environ["TOKENIZERS_PARALLELISM"] = "false"
    # The order of sums, and so the result, would otherwise depend on the number of cores.
    torch.set_num_threads(1)
    torch.manual_seed(arguments.seed)
    chance = Random(arguments.seed)
    line_files = ["training.txt", *(["working-notes.txt", "own-words.txt"] if arguments.more_styles else [])]
    corpus = Corpus(line_files, Encoder(arguments.models / "model"), chance)
    judge = Judge(arguments.models / "models/ms-marco-MiniLM-L6-v2")
    train(judge, corpus, chance)
    judge.save(arguments.output)


if __name__ == "__main__":
    main()
