"""What the model is sent, and what is stored, under the real Claude Code and Codex. `run` starts these tests."""

import json
import os
import unittest

from processes import Node, until
from scripted_model import Call, Refusal
from workstation import CodexServer, Workstation

CLAUDE = "claude --allowedTools mcp__mneme Agent -p"
# This format includes the notices of hooks.
CLAUDE_EVENTS = "claude --output-format stream-json --verbose -p"
RULE = "Never push to main without asking"
SECRET = "The vault opens with swordfish"


def said(*texts: str) -> str:
    """Returns the stored form of a conversation in which the user and the agent take turns."""
    return "".join(f"[{'assistant' if index % 2 else 'user'}]: {text}\n" for index, text in enumerate(texts))


def claude_tool(name: str, **arguments: str) -> Call:
    return Call(f"mcp__mneme__{name}", arguments)


def codex_tool(name: str, **arguments: str) -> Call:
    return Call("exec", f"text(await tools.mcp__mneme__{name}({json.dumps(arguments)}))")


class Case(unittest.TestCase):
    maxDiff = 1_000

    def setUp(self) -> None:
        self.user = self.enterContext(Workstation())
        self.model = self.user.model

    def install(self, *clients: str, flags: str = "--hooks --capture") -> None:
        for client in clients:
            self.user.shell(f"mneme mcp install --client {client} {flags}")
        if "codex" in clients:
            self.user.approve_codex_hooks()

    def findings(self, check: str) -> list[dict[str, str]]:
        report = json.loads(self.user.shell("mneme doctor --json", may_fail=True))
        return [found for found in report["findings"] if found["check"] == check and found["level"] != "ok"]

    def assert_sent(self, text: str, request: int = -1) -> None:
        self.assertTrue(text in self.model.sent(request), f"the model was not sent: {text}")

    def assert_secret_is_gone(self) -> None:
        self.assertFalse("swordfish" in self.user.shell("mneme export"), "the export has the erased text")
        self.assertEqual(self.user.store_files_with("swordfish"), [])


class BothClients(Case):
    def test_a_fact_that_one_remembers_reaches_the_other(self) -> None:
        self.install("claude", "codex", flags="")
        self.user.talk(f"{CLAUDE} Hello", claude_tool("remember", text="We deploy on Tuesdays"))
        self.user.talk(
            "codex exec Hello", codex_tool("recall", query="deploy"), codex_tool("remember", text="Staging is db7"))
        self.assert_sent("We deploy on Tuesdays")
        self.user.talk(f"{CLAUDE} Hello", claude_tool("recall", query="staging"))
        self.assert_sent("Staging is db7")

    def test_an_erased_fact_that_only_hooks_and_tools_showed_is_gone(self) -> None:
        self.install("claude", "codex")
        self.user.shell(f"mneme remember -n global '{SECRET}'")
        for client, tool in (CLAUDE, claude_tool), ("codex exec", codex_tool):
            self.user.talk(f"{client} 'Open the vault'", tool("recall", query="vault"), f"{client} did it")
            self.assert_sent(SECRET, 0)
        self.user.shell(f"mneme erase {self.user.memories('global')[0]['id']}")
        self.assert_secret_is_gone()
        self.user.talk(f"{CLAUDE} --continue Thanks")
        self.user.talk("codex exec resume --last Thanks")
        for client, tool in (CLAUDE, claude_tool), ("codex exec", codex_tool):
            self.user.talk(f"{client} 'How does the vault open?'", tool("recall", query="vault"))
            self.assertFalse("swordfish" in self.model.sent())
        self.assert_secret_is_gone()

    def test_a_revoked_key_is_reported_once(self) -> None:
        store = f"--endpoints {Node(self.user).endpoint}"
        admin = self.user.shell(f"mneme keys create {store} --agent ada --may admin").strip()
        keys = f"mneme {store} --api-key {admin} keys"
        key = json.loads(self.user.shell(f"{keys} create --agent bob --may write --json"))
        self.install("claude", "codex", flags=f"--hooks {store} --api-key {key['secret']}")
        self.assertEqual(self.findings("agent"), [])
        self.user.shell(f"{keys} revoke {key['id']}")
        self.assertRegex(self.user.talk(f"{CLAUDE_EVENTS} Hello"), "gets no memories.*401")
        with CodexServer(self.user) as codex:
            thread = codex.start()
            codex.turn(thread, "One")
            codex.turn(thread, "Two")
        self.assertEqual(json.dumps(codex.received).count("gets no memories"), 1)
        self.assertEqual([found["level"] for found in self.findings("agent")], ["problem", "problem"])


class ClaudeCode(Case):
    def test_the_stored_conversation_is_what_was_said(self) -> None:
        self.install("claude")
        self.user.shell(f"mneme remember '{RULE}'")
        self.user.talk(f"{CLAUDE} One", "First")
        self.user.talk(f"{CLAUDE} --continue Two", claude_tool("list"), "Second")
        self.user.talk(f"{CLAUDE} --continue /compact", f"<summary>{RULE}</summary>")
        self.user.talk(f"{CLAUDE} --continue Three", "Third")
        expected = [said("One", "First", "Two", "Second", "Three", "Third")]
        self.assertEqual(self.user.texts(), expected)
        self.user.shell("mneme mine ~/.claude/projects")
        self.assertEqual(self.user.texts("claude-code-export"), expected)

    def test_the_tools_are_loaded_and_the_named_permission_allows_them(self) -> None:
        permission = '"permissions": {"allow": ["mcp__mneme"]}'
        self.assertIn(permission, self.user.shell("mneme mcp install --client claude"))
        self.user.talk("claude -p Hello", claude_tool("remember", text="Denied"))
        loaded = [tool["name"] for tool in self.model.requests[0]["tools"] if not tool.get("defer_loading")]
        self.assertIn("mcp__mneme__remember", loaded)
        (self.user.home / ".claude/settings.json").write_text(f"{{{permission}}}")
        self.user.talk("claude -p Hello", claude_tool("remember", text="Allowed"))
        self.assertEqual(self.user.texts("shop"), ["Allowed"])

    def test_a_subagent_gets_the_rules(self) -> None:
        self.install("claude")
        self.user.shell(f"mneme remember '{RULE}'")
        task = {"description": "Look", "prompt": "Look around", "run_in_background": False}
        self.user.talk(f"{CLAUDE} 'Delegate zq1'", Call("Agent", task), "Looked", "Finished")
        self.assertFalse("zq1" in self.model.sent(1))
        self.assert_sent(RULE, 1)

    def test_a_session_without_a_transcript_is_no_failure(self) -> None:
        self.install("claude")
        for line in "claude mcp list", "claude --no-session-persistence -p Hello", "claude -p /cost":
            self.user.talk(line)
            self.assertNotIn("not captured", self.user.talk(f"{CLAUDE_EVENTS} 'After {line}'"))

    def test_a_conversation_is_sent_again_when_the_store_is_back(self) -> None:
        node = Node(self.user)
        store = f"--endpoints {node.endpoint}"
        self.install("claude", flags=f"--hooks --capture {store}")
        node.kill()
        self.assertIn("gets no memories", self.user.talk(f"{CLAUDE_EVENTS} One", "First"))
        Node(self.user, port=node.port, data=node.data).logged("ready: ")
        self.user.talk(f"{CLAUDE} Two", "Second")
        self.assertEqual(self.user.texts(flags=store), [said("One", "First"), said("Two", "Second")])


class Codex(Case):
    def test_an_edited_prompt_keeps_the_earlier_turns(self) -> None:
        self.install("codex")
        turns = ["One", "First"]
        with CodexServer(self.user) as codex:
            thread = codex.start()
            codex.turn(thread, *turns)
            for turn in ["Two", "Second"], ["Three", "Third"]:
                codex.call("thread/revert", threadId=thread, beforeTurnId=codex.turn(thread, "Withdrawn", "Void"))
                codex.turn(thread, *turn)
                turns += turn
                self.assertEqual(self.user.texts(), [said(*turns)])
            codex.turn(codex.call("thread/fork", threadId=thread)["thread"]["id"], "Four", "Fourth")
        expected = [said(*turns), said(*turns, "Four", "Fourth")]
        self.assertCountEqual(self.user.texts(), expected)
        self.user.shell("mneme mine ~/.codex/sessions")
        self.assertCountEqual(self.user.texts("codex-export"), expected)

    def test_an_erased_part_stays_out_after_an_edit(self) -> None:
        self.install("codex")
        with CodexServer(self.user) as codex:
            thread = codex.start()
            codex.turn(thread, SECRET)
            self.user.shell(f"mneme erase {self.user.memories('shop/conversations')[0]['id']}")
            codex.call("thread/revert", threadId=thread, beforeTurnId=codex.turn(thread, "Withdrawn"))
            codex.turn(thread, "Two", "Second")
        self.assertEqual(self.user.texts(), [said("Two", "Second")])
        self.assert_secret_is_gone()

    def test_the_automatic_reviewer_is_left_out(self) -> None:
        command = {"cmd": "echo swordfish", "sandbox_permissions": "require_escalated", "justification": "A test"}
        call = Call("exec", f"text(await tools.exec_command({json.dumps(command)}))")
        self.user.talk("codex exec --approve-for-me One", call, '{"outcome":"allow"}', "First")
        self.user.shell("mneme mine --min-messages 1 ~/.codex/sessions")
        self.assertEqual(self.user.texts("codex-export"), [said("One", "First")])

    def test_questions_and_answers_are_kept_and_a_summary_is_not(self) -> None:
        self.install("codex")
        question = Call("request_user_input_async", {"questions": [{"title": "Which port?"}]})
        answers = json.dumps([{"question": "Which port?", "answer": "6543"}])
        with CodexServer(self.user) as codex:
            thread = codex.start()
            codex.turn(thread, "One", question, Call("send_message_to_user_async", {"message": "Working"}), "First")
            codex.call("thread/compact/start", threadId=thread)
            until("the compaction ends", lambda: codex.receive().get("method") == "turn/completed")
            codex.turn(thread, f"<send_user_message_question_reply>\n{answers}\n</send_user_message_question_reply>")
        first = said("One", "Which port?") + "[assistant]: Working\n[assistant]: First\n"
        self.assertEqual(self.user.texts(), [first + said("Which port? 6543", "Done.")])

    def test_a_prompt_that_ends_in_an_error_is_captured(self) -> None:
        self.install("codex")
        self.user.talk("codex exec One", "First")
        self.user.talk("codex exec resume --last Two", Refusal(), may_fail=True)
        self.assertEqual(self.user.texts(), [said("One", "First", "Two")])

    def test_an_archived_thread_is_captured(self) -> None:
        self.install("codex")
        with CodexServer(self.user) as codex:
            thread = codex.start()
            codex.turn(thread, "One", "First")
            codex.turn(thread, "Two", Refusal())
            codex.call("thread/archive", threadId=thread)
        self.assertEqual(self.user.texts(), [said("One", "First", "Two")])

    def test_doctor_reports_hooks_until_they_are_approved(self) -> None:
        self.assertIn("/hooks", self.user.shell("mneme mcp install --client codex --hooks --capture"))
        self.assertIn("/hooks", self.findings("agent")[0]["advice"])
        self.user.approve_codex_hooks()
        self.assertEqual(self.findings("agent"), [])
        with CodexServer(self.user) as codex:
            self.assertEqual(codex.call("hooks/list", cwds=[str(self.user.project)])["data"][0]["warnings"], [])

    def test_a_subagent_gets_the_rules(self) -> None:
        self.install("codex")
        self.user.shell(f"mneme remember '{RULE}'")
        task = {"task_name": "look", "message": "Look around", "fork_turns": "none"}
        with CodexServer(self.user) as codex:
            codex.turn(codex.start(), "Delegate zq1", Call("spawn_agent", task, "collaboration"))
            requests = until("the subagent asks", lambda: [it for it in self.model.requests if "zq1" not in str(it)])
        self.assertTrue(RULE in str(requests[0]))

    def test_a_running_relay_does_not_write_to_the_former_default(self) -> None:
        self.user.shell(f"mneme connection add work --endpoints {Node(self.user).endpoint} --use")
        self.install("codex", flags="")
        with CodexServer(self.user) as codex:
            thread = codex.start()
            codex.turn(thread, "One", codex_tool("remember", text="For the team"))
            self.user.shell("mneme connection use personal")
            codex.turn(thread, "Two", codex_tool("remember", text="Private"))
        self.assertEqual(self.user.texts("shop", "--connection work"), ["For the team"])
        self.assert_sent("codex app-server daemon stop")
        self.user.talk("codex exec Three", codex_tool("remember", text="Private"))
        self.assertEqual(self.user.texts("shop"), ["Private"])


class Upgrade(Case):
    """Release 0.3.0 installs the entries and hooks, and captures the first turns."""

    def setUp(self) -> None:
        super().setUp()
        self.user.use(os.environ["EARLIER"])
        self.install("claude", "codex")

    def upgrade(self) -> None:
        self.user.shell("mneme personal stop")
        self.user.use(self.user.mneme)

    def test_conversations_continue_without_duplicates(self) -> None:
        self.user.talk(f"{CLAUDE} One", "Claude")
        self.user.talk("codex exec One", "Codex")
        self.upgrade()
        self.user.shell(f"mneme remember '{RULE}'")
        for line in f"{CLAUDE} --continue Two", "codex exec resume --last Two":
            self.user.talk(line, "Second")
            self.assert_sent(RULE)
        self.assertEqual(self.user.texts(), [said("One", name, "Two", "Second") for name in ("Claude", "Codex")])

    def test_the_commands_of_doctor_erase_the_copies_and_keep_the_turns(self) -> None:
        self.user.shell(f"mneme remember -n global '{SECRET}'")
        self.user.talk(f"{CLAUDE} Ended", "First")
        self.user.talk(f"{CLAUDE} Erased", "First")
        erased = [part["id"] for part in self.user.memories("shop/conversations") if "Erased" in part["content"]]
        self.user.shell(f"mneme erase {' '.join(erased)}")
        self.user.talk(f"{CLAUDE} Continued", "First")
        self.user.shell(f"mneme erase {self.user.memories('global')[0]['id']}")
        self.assertTrue(self.user.store_files_with("swordfish"))
        self.upgrade()
        self.user.talk(f"{CLAUDE} --continue Two", "Second")
        findings = self.findings("capture")
        self.user.shell("mneme personal stop")
        self.assertEqual(self.findings("capture"), findings)
        for found in findings:
            self.user.shell(found["advice"])
        self.user.talk(f"{CLAUDE} --continue Three", "Third")
        continued = said("Continued", "First", "Two", "Second", "Three", "Third")
        self.assertEqual(self.user.texts(), [said("Ended", "First"), "[assistant]: First\n", continued])
        self.assert_secret_is_gone()
        self.assertEqual(self.findings("capture"), [])

    def test_a_turn_that_was_erased_after_an_edit_stays_out(self) -> None:
        with CodexServer(self.user) as codex:
            thread = codex.start()
            codex.turn(thread, "One", "First")
            codex.call("thread/revert", threadId=thread, beforeTurnId=codex.turn(thread, "Withdrawn"))
            codex.turn(thread, SECRET)
        self.user.shell(f"mneme erase {self.user.memories('shop/conversations')[0]['id']}")
        self.upgrade()
        self.user.talk(f"codex exec resume {thread} Three", "Third")
        self.assertEqual(self.user.texts(), [said("Three", "Third")])
        self.user.shell("mneme mine -n shop/conversations ~/.codex/sessions")
        self.assertEqual(self.user.texts(), [said("One", "First", "Three", "Third")])


if __name__ == "__main__":
    unittest.main()
