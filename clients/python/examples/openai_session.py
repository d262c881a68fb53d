"""An OpenAI agent whose conversation outlives the process. Run it twice. Remove `model=` to use a real model."""

from agents import Agent, Runner, set_tracing_disabled
from agents.testing import ScriptedModel, assistant_message

from mnemedb.openai_agents import Session

set_tracing_disabled(True)
agent = Agent(name="Assistant", model=ScriptedModel([[assistant_message("Hello, Ann.")]]))

result = Runner.run_sync(agent, "My name is Ann.", session=Session("ann-1", "./memory"))
print(f"{result.final_output} ({len(result.to_input_list())} items)")
