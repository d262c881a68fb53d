"""`remember_many` takes the histories that real SDKs build from a mock model's reasoning, tool call and answer."""

import asyncio

import agents
import anthropic
import httpx2
import openai
import pydantic_ai
import pytest
from langchain_core.messages import AIMessage, HumanMessage, ToolMessage
from pydantic_ai.models import test as mock_models

QUESTION = {"role": "user", "content": "Is it cold?"}
ANSWER = "It is mild."


def temperature() -> str:
    """Reads the thermometer."""
    return "\x1b[32m15 degrees"


def answering(kind, *bodies):
    """Returns the options of an SDK's client that gets these responses, and opens no connection."""
    remaining = iter(bodies)
    transport = httpx2.MockTransport(lambda _: httpx2.Response(200, json={"id": "r", "model": "m", **next(remaining)}))
    return {"api_key": "unused", "base_url": "http://model.invalid", "http_client": kind(transport=transport)}


def anthropic_history():
    call = [
        {"type": "thinking", "thinking": "Look it up", "signature": "s"},
        {"type": "tool_use", "id": "c", "name": "temperature", "input": {}},
    ]
    contents = call, [{"type": "text", "text": ANSWER}]
    bodies = [{"type": "message", "role": "assistant", "content": content} for content in contents]
    create = anthropic.Anthropic(**answering(httpx2.Client, *bodies)).messages.create
    history = [
        QUESTION,
        {"role": "assistant", "content": create(model="m", max_tokens=9, messages=[QUESTION]).content},
        {"role": "user", "content": [{"type": "tool_result", "tool_use_id": "c", "content": temperature()}]},
    ]
    return [*history, create(model="m", max_tokens=9, messages=history)]


def chat_completions_history():
    call = {"id": "c", "type": "function", "function": {"name": "temperature", "arguments": "{}"}}
    messages = {"tool_calls": [call]}, {"content": ANSWER}
    bodies = [{"choices": [{"message": {"role": "assistant", **message}}]} for message in messages]
    create = openai.OpenAI(**answering(httpx2.Client, *bodies)).chat.completions.create
    history = [QUESTION, create(model="m", messages=[QUESTION]).choices[0].message]
    history.append({"role": "tool", "tool_call_id": "c", "content": temperature()})
    return [*history, create(model="m", messages=history).choices[0].message]


def agents_history():
    call = [
        {"type": "reasoning", "id": "t", "summary": [{"type": "summary_text", "text": "Look it up"}]},
        {"type": "function_call", "call_id": "c", "name": "temperature", "arguments": "{}"},
    ]
    text = {"type": "output_text", "text": ANSWER, "annotations": []}
    answer = [{"type": "message", "id": "a", "role": "assistant", "status": "completed", "content": [text]}]
    api = openai.AsyncOpenAI(**answering(httpx2.AsyncClient, {"output": call}, {"output": answer}))
    agent = agents.Agent("a", model=agents.OpenAIResponsesModel("m", api), tools=[agents.function_tool(temperature)])
    run = agents.Runner.run(agent, QUESTION["content"], run_config=agents.RunConfig(tracing_disabled=True))
    return asyncio.run(run).to_input_list()


def langchain_history():
    call = AIMessage([block.to_dict() for block in anthropic_history()[1]["content"]])
    return [HumanMessage(QUESTION["content"]), call, ToolMessage(temperature(), tool_call_id="c"), AIMessage(ANSWER)]


def pydantic_ai_history():
    agent = pydantic_ai.Agent(mock_models.TestModel(custom_output_text=ANSWER), tools=[temperature])
    return asyncio.run(agent.run(QUESTION["content"])).all_messages()


@pytest.mark.parametrize(
    "build", [anthropic_history, chat_completions_history, agents_history, langchain_history, pydantic_ai_history]
)
def test_what_was_said_is_kept_and_the_rest_is_named(client, name, build):
    history = build()
    results = client.remember_many(history, namespace=name)
    memories = [client.get(result.id) for result in results]
    assert [(m.metadata["role"], m.content) for m in memories] == [("user", QUESTION["content"]), ("assistant", ANSWER)]
    assert results.skipped == list(range(1, len(history) - 1))


def test_the_blocks_of_a_response_are_items_too(client, name):
    _, call, _, answer = anthropic_history()
    assert client.remember_many(call["content"] + answer.content, namespace=name).skipped == [0, 1]
    assert [memory.content for memory in client.list(namespace=name)] == [ANSWER]
