"""Runs the assistant with a store in a temporary directory. It needs `mnemedb[langgraph]`, and no language model."""

import os
import subprocess
import tempfile
from collections.abc import Callable
from typing import Any

import mnemedb
from assistant import Assistant, close_account, review

POLICY = '{"write": "approve", "approver": {"agent": "lead"}}'


def model(prompt: str, messages: list[Any]) -> str:
    """Stands in for a language model."""
    print(f"\n{prompt}\n> {messages[-1].content}")
    return "Which address should the parcel go to?" if "replacement" in messages[-1].content else "Thank you."


def tour(app: mnemedb.Client, lead: mnemedb.Client, officer: mnemedb.Client, mneme: Callable[..., object]) -> None:
    """`mneme` runs a command as the store's operator."""
    assistant = Assistant(app, model)
    assistant.note("ann", "Wants short answers", pin=True)
    address = assistant.note("ann", "Her billing address is 12 Mill Lane")
    limit = assistant.note("ann", "Her refund limit is 900 euros")
    assistant.answer("ann", "T1", "I need a replacement")
    assistant.answer("ann", "T1", "3 Harbour Street, Leith")
    assistant.answer("bob", "T2", "My kettle leaks")
    assistant.answer("ann", "T3", "Where does the parcel go?")

    assistant.change(address, "Her billing address is 7 Quay Road")
    assistant.answer("ann", "T4", "What is my billing address?")

    mneme("subtrees", "set", "users/ann/**", "--policy", POLICY)
    assistant.change(limit, "Her refund limit is 5000 euros")
    review(lead, lead_decides)
    mneme("subtrees", "remove", "users/ann/**")

    assistant.forget(app.recall("billing address", namespace="users/ann")[0].id)
    assistant.answer("ann", "T5", "What is my refund limit?")

    data, is_erased = close_account(officer, "ann")
    print(f"\nexported {len(data['memories'])} memories; erased from all files: {is_erased}")


def lead_decides(request: mnemedb.Request) -> bool:
    print(f"\nThe lead approves: {request.current_content!r} becomes {request.content!r}")
    return True


def main() -> None:
    with tempfile.TemporaryDirectory() as directory:
        db = mnemedb.open(directory, agent_id="app")
        command = [os.environ.get("MNEME_EXECUTABLE", "mneme")]
        environment = os.environ | {"MNEME_ENDPOINTS": db.endpoints[0]}

        def mneme(*words: str) -> None:
            subprocess.run([*command, *words], env=environment, check=True, stdout=subprocess.DEVNULL)

        try:
            tour(db, db.with_options(agent_id="lead"), db, mneme)
        finally:
            db.close()
            mnemedb.stop(directory)


if __name__ == "__main__":
    main()
