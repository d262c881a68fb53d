"""A LangGraph chat whose thread and notes outlive the process. Run it twice. A function stands in for the model."""

import sys
from typing import Any

from langgraph.graph import START, MessagesState, StateGraph
from langgraph.store.base import BaseStore

import mnemedb
from mnemedb.langgraph import Checkpointer, Store


def answer(state: MessagesState, *, store: BaseStore) -> dict[str, Any]:
    message = state["messages"][-1]
    related = store.search(("users", "ann"), query=message.text, limit=1)
    store.put(("users", "ann"), str(message.id), {"said": message.text})
    return {"messages": [("ai", f"You said: {related[0].value['said']}" if related else "Noted.")]}


db = mnemedb.open("./memory")
builder = StateGraph(MessagesState).add_node(answer).add_edge(START, "answer")
graph = builder.compile(checkpointer=Checkpointer(db), store=Store(db))

text = " ".join(sys.argv[1:]) or "I like pizza"
messages = graph.invoke({"messages": [("user", text)]}, {"configurable": {"thread_id": "ann-1"}})["messages"]
print(f"{messages[-1].text} ({len(messages)} messages)")
