#!/usr/bin/env python3
"""Renews the logits in the fixture with which Mneme's tests compare its own judge."""
# mypy: disable-error-code=import
import argparse
import json
from pathlib import Path

from bert import Judge


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("models", type=Path, help="the folder of `mneme model fetch`")
    parser.add_argument("adapter", type=Path)
    parser.add_argument("fixture", type=Path, help="a JSON object with `earlier` and `later` on each line")
    arguments = parser.parse_args()
    judge = Judge(arguments.models / "models/ms-marco-MiniLM-L6-v2")
    judge.load(arguments.adapter)
    pairs = [json.loads(line) for line in arguments.fixture.read_text(encoding="utf-8").splitlines()]
    logits = judge.infer([(pair["earlier"], pair["later"]) for pair in pairs]).tolist()
    lines = [json.dumps(pair | {"logit": round(logit, 2)}) + "\n" for pair, logit in zip(pairs, logits)]
    arguments.fixture.write_text("".join(lines), encoding="utf-8")


if __name__ == "__main__":
    main()
