"""A support assistant that remembers each customer. docs/guide/users.md explains it, and tour.py runs it."""

from collections.abc import Callable
from contextlib import suppress
from typing import Any

import mnemedb
from langchain_core.runnables import RunnableConfig
from langgraph.graph import START, MessagesState, StateGraph
from mnemedb.langgraph import Checkpointer

Model = Callable[[str, list[Any]], str]
"""Takes the system prompt and the messages of a ticket, and returns the reply."""


class Assistant:
    def __init__(self, db: mnemedb.Client, model: Model) -> None:
        self.db = db
        self.model = model

    def answer(self, customer: str, ticket: str, message: str) -> str:
        namespace = mnemedb.user_namespace(customer)
        prompt = "You are a support assistant.\n" + self.db.context(message, namespace=namespace)
        graph = StateGraph(MessagesState)
        graph.add_node("reply", lambda state: {"messages": [("ai", self.model(prompt, state["messages"]))]})
        graph.add_edge(START, "reply")
        # Below her namespace, the right to erase her memories covers her threads too.
        threads = Checkpointer(self.db, root=[*namespace.split("/"), "threads"])
        config: RunnableConfig = {"configurable": {"thread_id": ticket}}
        question: Any = {"messages": [("user", message)]}
        *earlier, asked, reply = graph.compile(checkpointer=threads).invoke(question, config)["messages"]
        place = {"ticket": ticket, "message": len(earlier)}
        with suppress(mnemedb.ApprovalPending):
            self.db.remember_many([asked, reply], namespace=namespace, metadata=place, related=False)
        return str(reply.content)

    def note(self, customer: str, fact: str, *, pin: bool = False) -> str:
        return self.db.remember(fact, namespace=mnemedb.user_namespace(customer), pin=pin).id

    def change(self, id: str, fact: str) -> bool:
        """Returns False if a lead must approve the change first."""
        try:
            self.db.correct(id, fact)
        except mnemedb.ApprovalPending:
            return False
        return True

    def forget(self, id: str) -> None:
        self.db.forget(id)


def review(lead: mnemedb.Client, is_fine: Callable[[mnemedb.Request], bool]) -> None:
    for request in reversed(lead.pending()):
        decide = lead.approve if is_fine(request) else lead.reject
        decide(request.id)


def close_account(officer: mnemedb.Client, customer: str) -> tuple[dict[str, Any], bool]:
    """Returns her data, and whether no node has it any more."""
    return officer.export_user(customer), officer.erase_user(customer, wait_secs=60).complete
