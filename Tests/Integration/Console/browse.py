"""Uses the console in Chromium as a person would, against real nodes.

    browse.py [--pictures] [-k PATTERN]

Pictures of what the tests see go to .build/console-pictures, or to $CONSOLE_PICTURES. With --pictures, those of the
docs are made anew from them. Every test also fails on an error in the page, on a breach of its content policy, and on a
request to another host."""
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

import sample
from stage import PATIENCE_SECONDS, ROOT, Node, Program, chromium, cluster, new_page, until
import reverse_proxies

PICTURES = pathlib.Path(os.environ.get("CONSOLE_PICTURES", ROOT / ".build/console-pictures"))
PICTURES_OF_DOCS = {"console": "corrected-light", "console-conflict": "conflict", "console-graph": "graph-light",
                    "console-cluster": "cluster-dark", "console-history": "history-light",
                    "console-overview": "overview-light", "console-records": "record-light"}
MARKUP = '<img src=x onerror="document.title=1"><b>&amp;</b>'
LOOKS = {"light": {}, "dark": {"color_scheme": "dark"}, "narrow": {"viewport": {"width": 360, "height": 740}}}
browser = None


def setUpModule():
    global browser
    browser = unittest.enterModuleContext(chromium())
    expect.set_options(timeout=PATIENCE_SECONDS * 500)
    PICTURES.mkdir(parents=True, exist_ok=True)


class Visit(unittest.TestCase):
    def open(self, url, section="", **options):
        self.page = page = new_page(browser, **options)
        faults, origin = [], re.match(r"http://[^/]+/?", url)[0].rstrip("/") + "/"
        page.on("pageerror", lambda error: faults.append(str(error)))
        # The browser also reports each refusal of the node, and those are part of some tests.
        page.on("console", lambda line: line.type == "error" and "Failed to load resource" not in line.text
                and faults.append(line.text))
        page.on("request", lambda request: request.url.startswith(origin) or faults.append(request.url))
        self.addCleanup(lambda: self.assertEqual(faults, []))
        self.addCleanup(page.context.close)
        page.goto(url if "/console/" in url else f"{url}/console/#/{section}")
        return page

    def press(self, name):
        scope = self.page.get_by_role("dialog").last if self.page.get_by_role("dialog").count() else self.page
        scope.get_by_role("button", name=name, exact=True).click()

    def sees(self, text):
        expect(self.page.get_by_text(text).first).to_be_visible()

    def examine(self, name):
        """Takes a picture, and requires that axe finds nothing and that nothing sticks out at the side."""
        expect(self.page.locator("[aria-busy]")).to_have_count(0)
        self.page.screenshot(path=PICTURES / f"{name}.png")
        findings = [(found["id"], found["impact"], [node["html"][:160] for node in found["nodes"][:3]])
                    for found in Axe().run(self.page).response["violations"]]
        self.assertEqual(findings, [], name)
        self.assertLessEqual(self.page.evaluate("document.documentElement.scrollWidth - innerWidth"), 0, name)


class Looking(Visit):
    """These tests change nothing, so they share a node."""

    @classmethod
    def setUpClass(cls):
        # Scores are compared, and on a busy machine the reranker's usual budget would make them differ.
        cls.node = cls.enterClassContext(Node("--rerank-budget-ms", "10000"))
        sample.fill(cls.node)
        sample.add_facts(cls.node)
        until("all vectors", lambda: (vectors := cls.node.status()["vectors"]) is None
              or vectors["count"] == vectors["memories"])

    def test_every_section_is_accessible_in_light_dark_and_narrow(self):
        for look, options in LOOKS.items():
            page = self.open(self.node.url, **options)
            page.get_by_role("searchbox").fill("when do we deploy to production")
            expect(page.locator(".score").first).to_be_visible()
            self.examine(f"list-{look}")
            page.get_by_role("link", name=re.compile("^Deploy day")).click()
            self.sees(re.compile("^supersedes$"))
            self.examine(f"recall-{look}")
            self.press("Edit")
            self.examine(f"edit-{look}")
            self.press("Cancel")
            page.get_by_role("link", name="Show on the time line").click()
            self.sees("When each link was valid")
            self.examine(f"graph-{look}")
            page.get_by_role("link", name="Namespaces").click()
            page.locator(".node", has_text="security").click()
            self.sees("After approval")
            self.examine(f"namespaces-{look}")
            page.get_by_role("link", name="Approvals").click()
            self.sees("Report leaked tokens at once")
            self.examine(f"approvals-{look}")
            page.get_by_role("link", name="Cluster").click()
            self.sees("Node 1 leads")
            self.examine(f"node-{look}")

    def test_a_corrected_fact_is_accessible_in_light_dark_and_narrow(self):
        for look, options in LOOKS.items():
            page = self.open(self.node.url, "memories?q=how+many+approvals+does+a+deploy+need", **options)
            page.locator(".row", has_text="one approval").click()
            expect(page.locator(".memory .outdated")).to_be_visible()
            page.wait_for_timeout(1500)  # The start of the stream reloads the links, which the picture should have.
            self.sees(re.compile("^superseded by$"))
            expect(page.locator(".sum tr", has_text="corrected")).to_contain_text("× 0.500")
            self.examine(f"corrected-{look}")

    def test_the_keyboard_finds_and_opens_a_memory_whose_score_is_that_of_the_api(self):
        page = self.open(self.node.url, "cluster")
        self.sees("Node 1 leads")
        page.keyboard.press("/")
        expect(page.get_by_role("searchbox")).to_be_focused()
        page.keyboard.type("deploy tuesdays")
        expect(page.locator(".results")).to_have_attribute("data-query", "deploy tuesdays")
        answer = self.node.call("GET", "recall?context=deploy+tuesdays&explain=true&touch=false&limit=25&later_facts=true")
        hit = answer["memories"][0]
        # The page reranks only after a pause in the typing, and not once a row has the focus.
        if answer["mode"].endswith("+rerank"):
            expect(page.locator(".finder .summary")).to_contain_text("reranked")
        page.keyboard.press("ArrowDown")
        page.keyboard.press("Enter")
        expect(page.locator(".byline")).to_contain_text("Written by ai:planner")
        expect(page.locator(".sum tr", has_text="words").first).to_contain_text(f"{hit['explain']['words']:.3f}")
        expect(page.locator(".sum tr").last).to_contain_text(f"{hit['score']:.3f}")
        expect(page.locator(".lines li", has_text="contradicted by")).to_contain_text("Freeze during the autumn sale")
        page.keyboard.press("Escape")
        expect(page.get_by_role("searchbox")).to_be_focused()
        page.reload()
        expect(page.get_by_role("searchbox")).to_have_value("deploy tuesdays")
        expect(page.locator(".memory h2")).to_have_text("Deploy day")

    def test_search_needs_all_words_but_waits_for_the_last(self):
        page = self.open(self.node.url)
        page.get_by_role("radio", name="Search").check()
        page.get_by_role("searchbox").fill("orders refun")
        self.sees("3 results without the last one")
        page.get_by_role("searchbox").fill("orders refunded")
        expect(page.locator(".row .title")).to_have_text(["Refunds"])

    def test_the_list_of_a_namespace_has_the_memories_below_it(self):
        page = self.open(self.node.url, "memories?namespace=acme")
        expect(page.locator(".row .meta", has_text="acme/").first).to_be_visible()

    def test_the_slider_shows_links_as_they_stood(self):
        page = self.open(self.node.url, "graph?id=" + sample.id_of("day"))
        freeze, slider = page.get_by_role("row", name="Freeze during"), page.get_by_role("slider")
        expect(freeze).to_contain_text("ended")
        self.sees("6 valid links")
        slider.fill("140")
        expect(freeze).to_contain_text("valid")
        expect(page.locator(".link[data-state=valid]")).to_have_count(7)
        slider.press("Home")
        expect(freeze).to_contain_text("not yet")
        self.sees("0 valid links")

    def test_the_tree_is_walked_by_keys(self):
        page = self.open(self.node.url, "namespaces")
        page.get_by_role("treeitem").first.focus()
        for key in ["ArrowDown", "ArrowLeft", "ArrowDown", "ArrowLeft", "ArrowDown", "Enter"]:
            page.keyboard.press(key)
        expect(page.get_by_role("heading", name="acme/security", exact=True)).to_be_visible()
        expect(page.locator(".node", has_text="security")).to_contain_text("approval")
        expect(page.locator(".node", has_text="database")).to_be_hidden()

    def test_the_chosen_theme_outlasts_a_reload(self):
        page = self.open(self.node.url, color_scheme="dark")
        self.press("Theme: auto")
        page.reload()
        expect(page.locator("body")).to_have_css("background-color", "rgb(246, 247, 249)")


class OwnNode(Visit):
    def setUp(self):
        self.node = self.enterContext(Node("--no-embeddings"))

    def memory(self, memory_id):
        return self.node.call("GET", f"memories/{memory_id}")["memory"]

    def change(self, memory_id, content, agent="ada"):
        self.node.call("PUT", f"memories/{memory_id}", {"content": content}, agent)


class Changing(OwnNode):
    def test_typing_and_opening_are_no_use_of_a_memory(self):
        looked_at, used = self.node.store("Lantern", tier="short"), self.node.store("Ladder")
        before = self.memory(looked_at)
        page = self.open(self.node.url)
        for mode in ["Search", "Recall"]:
            page.get_by_role("radio", name=mode).check()
            page.get_by_role("searchbox").fill("")
            page.get_by_role("searchbox").press_sequentially("lantern  ")
            expect(page.locator(".row .title")).to_have_text(["Lantern"])
        page.locator(".row").click()
        self.sees("Why it was found")
        # Uses are written later and in order. Once this one is there, any earlier one would be.
        self.node.call("GET", "recall?context=ladder")
        until("a real use is counted", lambda: self.memory(used)["access_count"])
        self.assertEqual(self.memory(looked_at), before)

    def test_a_memory_is_created_edited_and_deleted(self):
        page = self.open(self.node.url)
        self.sees("No memories yet")
        for content in ["In the cellar", "Another text"]:
            self.press("New memory")
            page.get_by_label("Title").fill("Lantern")
            page.get_by_label("Content").fill(content)
            page.get_by_label("Tags").fill(" tools, light ,")
            page.keyboard.press("Control+Enter")
            expect(page.locator(".memory .content")).to_have_text("In the cellar")
        expect(page.locator("#warning")).to_be_empty()
        self.sees("global has a memory with this title")
        page.once("dialog", lambda question: question.accept())
        self.press("Cancel")
        self.press("Edit")
        page.get_by_label("Priority").fill("9")
        self.press("Save")
        self.sees("9 of 10")
        [row] = self.node.call("GET", "memories")["memories"]
        self.assertEqual([row["content"], row["tags"], row["priority"], row["tier"], row["metadata"]["agent_id"]],
                         ["In the cellar", ["tools", "light"], 9, "long", "console"])
        self.press("Delete")
        self.examine("delete")
        self.press("Delete")
        self.sees("No memories yet")

    def test_an_edit_leaves_alone_what_was_not_touched(self):
        memory_id = self.node.store("Windows", "one\r\ntwo", tags=["a, b"])
        page = self.open(self.node.url, f"memories?id={memory_id}")
        self.press("Edit")
        page.get_by_label("Tags").fill("a, b, c")
        self.press("Save")
        self.sees("The memory is saved.")
        self.assertEqual([self.memory(memory_id)[name] for name in ("content", "tags")], ["one\r\ntwo", ["a, b", "c"]])

    def test_a_conflict_is_shown_side_by_side_and_loses_neither_change(self):
        text = "We deploy to production on {} at {} UTC, when both the platform team and support are at work."
        memory_id = self.node.store("Deploy day", text.format("Tuesdays", "10:00"), tags=["release"])
        page = self.open(self.node.url, f"memories?id={memory_id}", viewport={"width": 1280, "height": 640})
        self.press("Edit")
        page.get_by_label("Content").fill(text.format("Wednesdays", "10:00"))
        theirs = {"content": text.format("Tuesdays", "14:00"), "tags": ["release", "decision"]}
        self.node.call("PUT", f"memories/{memory_id}", theirs, "ai:planner")
        self.press("Save")
        content = page.get_by_role("group", name="Content")
        expect(content.locator("mark")).to_have_text(["Wednesdays", "10", "Tuesdays", "14"])
        left, right = (version.bounding_box() for version in content.locator(".version").all())
        self.assertTrue(left["y"] == right["y"] and left["x"] + left["width"] <= right["x"])
        self.examine("conflict")
        expect(content.locator(":checked")).to_have_count(0)
        content.get_by_label("Yours").check()
        self.press("Save what is chosen")
        self.sees("The memory is saved.")
        self.assertEqual([self.memory(memory_id)[name] for name in ("content", "tags")],
                         [text.format("Wednesdays", "10:00"), theirs["tags"]])

    def test_differences_of_random_texts_add_up(self):
        page = self.open(self.node.url)
        self.assertEqual(page.evaluate("""async () => {
          const { difference } = await import(new URL('difference.js', location.href));
          let seed = 1;
          const next = (bound) => (seed = (seed * 48271) % 2147483647) % bound;
          const text = (length) => Array.from({ length }, () => ['a', 'b', ' ', '\\n', '.', '😀', 'é'][next(7)]).join('');
          const joined = (runs) => runs.map((run) => run.text).join('');
          const common = (runs) => joined(runs.filter((run) => !run.isChanged));
          return Array.from({ length: 500 }, (_, round) => [text(round ? next(40) : 30000), text(round ? next(40) : 30000)])
            .filter(([a, b]) => {
              const [left, right] = difference(a, b);
              return joined(left) !== a || joined(right) !== b || common(left) !== common(right);
            });
        }"""), [])

    def test_a_memory_that_has_changed_since_it_was_opened_is_not_deleted(self):
        memory_id = self.node.store("Lantern")
        self.open(self.node.url, f"memories?id={memory_id}")
        self.press("Delete")
        self.node.call("PUT", f"memories/{memory_id}", {"content": "News"})
        self.press("Delete")
        self.sees("so it was not deleted")
        self.assertEqual(self.memory(memory_id)["content"], "News")

    def test_a_write_whose_answer_was_lost_takes_effect_once(self):
        memory_id = self.node.store("Lantern")
        page = self.open(self.node.url, f"memories?id={memory_id}")
        self.press("Edit")
        page.get_by_label("Content").fill("Mine")
        page.route(f"**/memories/{memory_id}", lambda route: (route.fetch(), route.abort()), times=1)
        self.press("Save")
        self.sees("does not answer")
        self.node.call("PUT", f"memories/{memory_id}", {"content": "Later"})
        self.press("Save")
        expect(page.get_by_role("dialog")).to_have_count(0)
        self.assertEqual(self.memory(memory_id)["content"], "Later")

    def test_pages_show_each_memory_once_while_others_write(self):
        self.node.call("POST", "memories/bulk", [{"title": f"Note {number}", "content": "c"} for number in range(60)])
        page, titles = self.open(self.node.url), []
        # A live update would move the end of the first page after its titles were noted.
        page.route("**/api/v2/watch*", lambda route: route.abort())
        page.reload()
        for number in (1, 2, 3):
            self.sees(f"Page {number}")
            titles += page.locator(".row .title").all_text_contents()
            self.node.store(f"Newer {number}")
            if number < 3:
                self.press("Next")
        expect(page.get_by_role("button", name="Next")).to_be_disabled()
        self.assertCountEqual(titles, [f"Note {number}" for number in range(60)])
        self.press("Previous")
        expect(page.locator(".row .title")).to_have_text(titles[25:50])

    def test_many_links_and_namespaces_are_shown_in_parts(self):
        hub = self.node.store("Hub", namespace="hub")
        for number in range(60):
            spoke = self.node.store(f"Spoke {number}", namespace=f"many/n{number:02}")
            ends = (hub, spoke) if number % 3 else (spoke, hub)
            self.node.call("POST", "links", dict(zip(("source_id", "target_id"), ends)))
        page = self.open(self.node.url, f"memories?id={hub}")
        self.press("Show more (48 left)")
        expect(page.locator(".pane").get_by_role("link", name="Spoke")).to_have_count(24)
        page.get_by_role("link", name="Show on the time line").click()
        self.sees("These are the nearest 30 memories")
        self.examine("graph-many")
        page.get_by_role("link", name="Namespaces").click()
        page.locator(".node", has_text="many").click()
        page.keyboard.press("End")
        expect(page.get_by_role("treeitem", name="Show more (10 left)").last).to_be_focused()
        page.keyboard.press("Enter")
        self.sees("n59")

    def test_a_policy_is_set_and_its_requests_are_decided(self):
        self.node.store("First", namespace="vault")
        page = self.open(self.node.url, "namespaces?name=vault")
        self.press("Set a policy")
        page.get_by_role("combobox", name="Write").select_option("approve")
        self.examine("policy")
        self.press("Save")
        expect(page.get_by_role("treeitem")).to_contain_text("approval")
        for title in ("Good", "Bad"):
            self.node.store(title, agent="ai:planner", namespace="vault")
        self.node.store("Own", agent="console", namespace="vault")
        page.get_by_role("link", name="Approvals").click()
        self.press("Approve Own")
        expect(page.get_by_role("alert")).to_contain_text("403")
        self.press("Approve Good")
        expect(page.get_by_role("heading", name="Good")).to_have_count(0)
        self.press("Reject Bad")
        expect(page.locator("#waiting")).to_have_text("1 waiting")
        page.get_by_role("radio", name="Rejected").check()
        self.sees("Rejected by console")
        titles = {row["title"] for row in self.node.call("GET", "memories?namespace=vault")["memories"]}
        self.assertEqual(titles & {"Good", "Bad", "Own"}, {"Good"})

    def test_markup_in_any_field_stays_text(self):
        namespace = "<i>&#?%"
        first, second = (self.node.store(MARKUP + end, MARKUP, namespace=namespace, tags=[MARKUP], metadata={MARKUP: MARKUP})
                         for end in ("", "x" * 300))
        self.node.call("POST", "links", {"source_id": first, "target_id": second})
        self.node.call("POST", "namespaces", {"namespace": namespace, "governance": {"write": "approve"}}, "grace")
        self.node.store(MARKUP + "!", MARKUP, namespace=namespace)
        page = self.open(self.node.url, f"memories?q=img+onerror&id={first}")
        steps = [(None, MARKUP + "xxx"), ("Show on the time line", MARKUP + "xxx"), ("Approvals", MARKUP + "!"),
                 (namespace, "After approval")]
        for link, text in steps:
            if link:
                page.get_by_role("link", name=link).first.click()
            expect(page.locator("main")).to_contain_text(text)
            self.examine("markup")
            expect(page.locator("main img, main i")).to_have_count(0)

    def test_a_closed_node_shows_a_key_only_what_it_may_read(self):
        self.node.store("Public plan", namespace="ops")
        self.node.store("Secret plan", namespace="vault")
        def key(agent, role, pattern):
            return self.node.call(
                "POST", "/cluster/v1/keys", {"agent_id": agent, "grants": [{"may": [role], "in": pattern}]})
        self.node.key = key("root", "admin", "**")["secret"]
        reader = key("reader", "read", "ops/**")
        page = self.open(self.node.url)
        page.on("request", lambda request: self.assertNotIn(reader["secret"], request.url))
        for secret, words in [("wrong", "invalid API key"), ("“quoted”", "only ASCII"), (f" {reader['secret']} ", "Public plan")]:
            page.get_by_label("API key").fill(secret)
            self.examine("sign-in")
            page.keyboard.press("Enter")
            self.sees(words)
        page.reload()
        expect(page.locator(".row .title")).to_have_text(["Public plan"])
        self.assertNotIn(reader["secret"], json.dumps(page.context.storage_state()))
        page.locator(".row").click()
        self.sees("No earlier version")
        expect(page.get_by_role("button", name="Erase")).to_have_count(0)
        self.press("Delete")
        self.press("Delete")
        self.sees("permission denied")
        self.press("Cancel")
        self.press("Forget")
        self.press("Forget")
        self.sees("permission denied")
        self.press("Cancel")
        self.press("Correct")
        page.get_by_label("New text").fill("Another plan")
        self.press("Correct")
        self.sees("permission denied")
        page.once("dialog", lambda question: question.accept())
        self.press("Cancel")
        self.press("Acting as reader")
        self.examine("identity")
        self.press("Cancel")
        page.get_by_role("link", name="Agents").click()
        self.sees("may list keys")
        page.get_by_role("link", name="Cluster").click()
        self.sees("permission denied")
        self.node.call("DELETE", f"/cluster/v1/keys/{reader['id']}")
        expect(page.get_by_role("heading", name="Sign in")).to_be_visible()


class Sharing(OwnNode):
    """History, erasure, approvals of updates and leases."""

    def test_the_history_marks_changed_words_and_reverts(self):
        memory_id = self.node.remember("We deploy on Tuesdays at 10:00 UTC.")
        self.change(memory_id, "We deploy on Tuesdays at 14:00 UTC.", "grace")
        self.change(memory_id, "We deploy on Fridays at 14:00 UTC.", "ai:planner")
        for look, options in LOOKS.items():
            page = self.open(self.node.url, f"memories?id={memory_id}", **options)
            expect(page.locator(".history del")).to_have_text(["Tuesdays", "10"])
            expect(page.locator(".history ins")).to_have_text(["Fridays", "14"])
            page.locator(".history > li").last.hover()  # Scrolls, and retries if a refresh replaces the element.
            self.examine(f"history-{look}")
        page.locator(".history > li", has_text="grace").get_by_role("button").click()
        self.examine("revert")
        self.change(memory_id, MARKUP)
        self.press("Revert")
        self.sees("so it was not reverted")
        self.press("Cancel")
        expect(page.locator(".history > li").first).to_contain_text(MARKUP)
        expect(page.locator("main img")).to_have_count(0)
        page.locator(".history > li", has_text="grace").get_by_role("button").click()
        self.press("Revert")
        self.sees("The memory is reverted.")
        self.assertEqual(self.memory(memory_id)["content"], "We deploy on Tuesdays at 14:00 UTC.")

    def test_a_long_history_is_shown_in_parts(self):
        memory_id = self.node.store("Counter", "0")
        for number in range(1, 13):
            self.change(memory_id, str(number))
        page = self.open(self.node.url, f"memories?id={memory_id}")
        for count in (5, 11):
            expect(page.locator(".history > li")).to_have_count(count)
            self.press("Show older versions")
        expect(page.locator(".history ins")).to_have_text([str(number) for number in range(12, 0, -1)])
        expect(page.locator(".history > li").nth(11)).to_be_focused()

    def test_a_delete_is_undone(self):
        memory_id = self.node.store("Lantern", "In the cellar")
        other = self.node.store("Ladder")
        self.node.call("POST", "links", {"source_id": memory_id, "target_id": other})
        page = self.open(self.node.url, f"memories?id={memory_id}")
        self.press("Delete")
        expect(page.get_by_role("dialog")).to_contain_text("You can restore the memory from its history.")
        self.press("Delete")
        self.sees("This memory was deleted by console")
        page.reload()
        self.sees("In the cellar")
        self.examine("deleted")
        self.press("Undo the delete")
        self.press("Restore")
        expect(page.locator(".row .title")).to_have_text(["Lantern", "Ladder"])
        self.assertEqual(self.memory(memory_id)["content"], "In the cellar")
        expect(page.locator(".memory .lines a")).to_have_text(["Ladder"])

    def test_an_erasure_is_confirmed_and_waits_for_a_stopped_node(self):
        nodes = self.enterContext(cluster())
        leader, slow, _ = sorted(nodes, key=lambda node: node.status()["role"] != "leader")
        memory_id = leader.store("Password", "hunter2")
        page, slow_id = self.open(leader.url, f"memories?id={memory_id}"), slow.status()["node_id"]
        # A history is served once all nodes have reported their feature level, which the erasure needs too.
        self.sees("No earlier version")
        slow.process.send_signal(signal.SIGSTOP)
        self.press("Erase")
        self.press("Erase")
        self.examine("erase")
        self.assertEqual(leader.call("GET", "memories")["count"], 1)
        page.get_by_label("I understand").check()
        self.press("Erase")
        self.sees(f"node {slow_id} has not started")
        self.examine("erasing")
        slow.process.send_signal(signal.SIGCONT)
        self.sees("The erasure is complete")
        self.press("Close")
        expect(page.locator("main")).not_to_contain_text("Password")
        page.go_back()
        self.sees("No such memory")

    def test_an_edit_under_a_subtree_policy_waits_and_shows_both_texts(self):
        memory_id = self.node.store("Deploy day", "We deploy on Tuesdays.", namespace="team/ops")
        page = self.open(self.node.url, "namespaces?name=team")
        self.press("Set a subtree policy")
        page.get_by_role("combobox", name="Write").select_option("approve")
        self.press("Save")
        self.sees("Change the subtree policy")
        page.locator(".node", has_text="ops").click()
        self.sees("Inherited from team/**")
        expect(page.locator(".node", has_text="ops")).to_contain_text("approval")
        self.examine("subtree")
        page.goto(f"{self.node.url}/console/#/memories?id={memory_id}")
        self.press("Edit")
        page.get_by_label("Content").fill("We deploy on Fridays.")
        self.press("Save")
        self.sees("Your request waits under Approvals")
        self.node.store("Deploy day", "We never deploy.", namespace="team/ops")
        for look, options in LOOKS.items():
            page = self.open(self.node.url, "approvals", **options)
            update = page.locator("li.card", has_text="Update")
            expect(update.locator(".content")).to_have_text(["We deploy on Tuesdays.", "We deploy on Fridays."])
            expect(page.locator("li.card", has_text="never")).to_contain_text("We deploy on Tuesdays.")
            self.examine(f"replaces-{look}")

    def test_leases_are_listed_while_they_are_held(self):
        page = self.open(self.node.url, "leases", **LOOKS["narrow"])
        self.sees("No lease is held")
        token = self.node.call("POST", "/api/v2/leases/deploy", {"ttl_secs": 300}, "ada")["token"]
        expect(page.get_by_role("cell")).to_have_text(["deploy", "ada", str(token), "5 minutes", "0"])
        self.examine("leases")
        self.node.call("POST", "/api/v2/leases/deploy/release", {"token": token}, "ada")
        self.sees("No lease is held")


class Reviewing(OwnNode):
    """What agents have learned and will lose: the overview, lists, the archive, links, agents and the graph."""

    def titles(self, *titles):
        expect(self.page.locator(".row .title")).to_have_text([re.compile(title) for title in titles])

    def test_the_pages_are_accessible_in_light_dark_and_narrow(self):
        self.node.call("POST", "agents", {"agent_id": "ai:planner", "agent_type": "ai:planner", "capabilities": ["plan"]})
        sample.fill(self.node)
        sample.add_recent(self.node)
        sample.add_facts(self.node)
        for look, options in LOOKS.items():
            page = self.open(self.node.url, **options)
            expect(page.locator(".expiring li").first).to_be_in_viewport()
            expect(page.locator(".row").first).to_be_in_viewport()
            self.sees("outdated: corrected by")
            self.examine(f"overview-{look}")
            page.locator(".row", has_text="Staging runbook").click()
            expect(page.locator(".markdown pre code")).to_have_css("font-family", re.compile("monospace"))
            expect(page.locator(".markdown th")).to_have_text(["step", "owner", "minutes"])
            self.examine(f"markdown-{look}")
            self.press("Add a link")
            self.examine(f"link-{look}")
            self.press("Cancel")
            for section, text in [("Archive", "Old staging address"), ("Agents", "without a key")]:
                page.get_by_role("link", name=section, exact=True).click()
                self.sees(text)
                self.examine(f"{section.lower()}-{look}")

    def test_lists_are_sorted_filtered_and_counted_and_a_memory_is_kept(self):
        self.node.call("POST", "memories/bulk", [{"title": f"Note {number}", "content": "c", "tier": "long", "priority": 9}
                                                 for number in range(326)])
        sample.add_recent(self.node)
        page = self.open(self.node.url)
        self.sees("330 memories")
        expect(page.locator(".row").first).to_contain_text(re.compile("^Payments.*ai:oncall.*short.*in 5 hours#incident"))
        expect(page.locator("main")).not_to_contain_text("pid-")
        page.get_by_role("link", name="Show all 3").click()
        self.titles("Payments", "Ada is away", "invoices")
        self.press("Keep Ada is away this week")
        self.titles("Payments", "invoices")
        page.get_by_label("Order").select_option("Priority")
        expect(page.locator(".row .title").first).to_contain_text("Note")
        page.get_by_role("link", name="ai:reviewer", exact=True).click()
        self.titles("invoices")
        page.get_by_label("Agent", exact=True).fill("ai:planner")
        self.titles("Ada is away", "runbook")
        page.get_by_label("Tag", exact=True).fill("release")
        self.titles("runbook")
        page.get_by_label("Namespace", exact=True).fill("people")
        self.sees("No memories here")

    def test_recall_and_search_are_filtered_by_agent(self):
        for title, agent in [("Lantern one", "ada:pid-7"), ("Lantern two", "adam")]:
            self.node.store(title, agent=agent)
        for mode in ("recall", "search"):
            self.open(self.node.url, f"memories?q=lantern&agent=ada&mode={mode}")
            self.titles("Lantern one")

    def test_an_expired_or_forgotten_memory_is_found_and_restored(self):
        sample.add_recent(self.node)
        memory_id = self.node.store(MARKUP, MARKUP, tier="short", ttl_secs=1)
        until("expiry", lambda: self.node.call("POST", "gc") and self.node.call("GET", "archive")["count"] == 3)
        page = self.open(self.node.url, "archive")
        expect(page.locator(".badge.warn")).to_have_text(["expired", "forgotten", "forgotten"])
        expect(page.locator("main img")).to_have_count(0)
        self.press(f"Restore {MARKUP}")
        self.sees("is restored")
        self.assertEqual(self.memory(memory_id)["content"], MARKUP)
        page.get_by_role("searchbox").fill("überg NOON")
        expect(page.locator("main h2")).to_have_text(["Übergabe on Mondays"])
        page.get_by_label("Namespace", exact=True).fill("people")
        self.sees("Nothing found")

    def test_a_link_is_made_and_ended(self):
        old, new = self.node.store("Fridays"), self.node.store("Tuesdays")
        page = self.open(self.node.url, f"memories?id={new}")
        self.press("Add a link")
        page.get_by_label("Relation").select_option("supersedes")
        page.get_by_role("radio", name="Fridays").check()
        self.press("Link")
        self.sees("The memories are linked")
        self.press("End supersedes Fridays")
        self.press("End the link")
        self.sees("ended just now")
        [link] = self.node.call("GET", f"kg/timeline?source_id={new}")["events"]
        self.assertEqual([link["target_id"], link["relation"], bool(link["valid_until"])], [old, "supersedes", True])

    def test_keys_are_listed_without_their_secrets(self):
        key = self.node.call("POST", "/cluster/v1/keys", {"agent_id": "root", "grants": [{"may": ["admin"], "in": "**"}]})
        page = self.open(self.node.url, "agents")
        page.get_by_label("API key").fill(key["secret"])
        page.keyboard.press("Enter")
        expect(page.get_by_role("row", name="root")).to_contain_text("admin in **")
        expect(page.locator("main")).not_to_contain_text(key["secret"])
        self.examine("keys")

    def test_a_graph_of_17_memories_fits_its_frame_and_zooms(self):
        ids = [self.node.store(f"Memory {number} has a title of WIDE WORDS {'and more ' * (number % 5)}")
               for number in range(17)]
        for number in range(1, 17):
            ends = (ids[0 if number < 7 else number % 6 + 1], ids[number])
            self.node.call("POST", "links", dict(zip(("source_id", "target_id"), ends[::1 if number % 3 else -1])))
        outside = """() => [...document.querySelectorAll('.box rect')].filter((rect) => {
          const [box, frame] = [rect, rect.closest('.graph')].map((element) => element.getBoundingClientRect());
          return box.left < frame.left || box.right > frame.right || box.top < frame.top || box.bottom > frame.bottom;
        }).length"""
        for look in ("light", "narrow"):
            page = self.open(self.node.url, f"graph?id={ids[0]}", **LOOKS[look])
            expect(page.locator(".box")).to_have_count(17)
            expect(page.locator(".graph")).to_have_attribute("style", re.compile("height"))
            width = page.locator(".box rect").first.bounding_box()["width"]
            self.assertEqual([page.evaluate(outside), width > 140], [0, True])
            self.examine(f"graph-17-{look}")
            self.press("Zoom in")
            self.press("Zoom in")
            self.assertGreater(page.locator(".box rect").first.bounding_box()["width"], width * 1.5)
            self.assertGreater(page.evaluate(outside), 0)
            self.press("Fit")
            self.assertEqual(page.evaluate(outside), 0)


class Facts(OwnNode):
    """Memories from remember, update and correct."""

    def edited(self, **fields):
        memory_id = self.node.remember("The password is hunter2", **fields)
        self.change(memory_id, "It is in the vault")
        return memory_id

    def corrected(self):
        old = self.node.remember("The office is in Bonn")
        return old, self.node.correct(old, "The office is in Graz")

    def shows_current_text(self, selector):
        expect(self.page.locator(selector)).to_contain_text("It is in the vault")
        self.assertNotIn("hunter2", self.page.locator(selector).inner_html())

    def test_a_recall_shows_the_passage_that_answers_and_the_present_title_of_a_note(self):
        filler = "The port is described elsewhere. " * 80
        self.node.store("Old", f"{filler}Staging uses port 8443. {filler}",
                        metadata={"mined_title": {"bca97160f4e1": "Hosts"}})
        page = self.open(self.node.url, "memories?q=staging+port")
        expect(page.locator(".row .excerpt")).to_contain_text("8443")
        expect(page.locator(".row .title")).to_have_text("Hosts")

    def test_a_remembered_text_is_shown_once_and_stays_text(self):
        page = self.open(self.node.url, f"memories?id={self.node.remember(MARKUP)}")
        expect(page.locator(".row")).to_contain_text(MARKUP, use_inner_text=True)
        self.assertEqual([page.locator(part).inner_text().count(MARKUP) for part in (".row", ".memory")], [1, 1])
        expect(page.locator("main img")).to_have_count(0)

    def test_titles_that_the_node_derives_are_hidden_without_web_crypto(self):
        texts = ["x" * count for count in (55, 56, 64, 80, 81, 5000)] + ["Größe 😀", "語" * 40, "a\nb", "Step (2)"]
        ids = [self.node.remember(text, tags=tags) for text in texts for tags in ([], ["other"])]
        for text in texts:
            ids.append(self.node.correct(self.node.remember(f"Before {len(ids)}"), text))
        long_title = self.memory(ids[10])["title"]
        for memory_id in ids:
            self.change(memory_id, "Edited")
        # The third title is that of `mneme store`, which records no hash.
        ids += [self.node.remember(texts[0]), self.node.store("Same", "Same"),
                self.node.store(long_title + "+", texts[5]),
                self.node.store("Fix #0123456789ab", "Fix it"), self.node.store("The cache", "The cache is Redis")]
        titles = self.open(self.node.url).evaluate("""async (memories) => {
          delete Crypto.prototype.subtle;
          const { shown } = await import(new URL('format.js', location.href));
          return memories.map((memory) => shown(memory).title).filter(Boolean);
        }""", [self.memory(memory_id) for memory_id in ids])
        self.assertEqual(titles, ["Fix #0123456789ab", "The cache"])

    def test_only_the_history_shows_a_text_that_was_edited_out(self):
        other, memory_id = self.node.store("Other"), self.edited(ttl_secs=3600)
        self.node.call("POST", "links", {"source_id": other, "target_id": memory_id})
        self.node.call("POST", "namespaces", {"namespace": "ops", "id": self.edited(namespace="ops")}, "ada")
        for section, part in [("memories", ".results"), ("memories", ".overview"), ("memories?q=vault", ".results"),
                              (f"memories?id={other}", ".memory"), (f"graph?id={memory_id}", "main"), ("agents", "main"),
                              ("namespaces?name=ops", "main")]:
            with self.subTest(section):
                self.open(self.node.url, section)
                self.shows_current_text(part)
        page = self.open(self.node.url, f"memories?id={memory_id}")
        for action in ("Add a link", "Erase", "Delete"):
            with self.subTest(action):
                self.press(action)
                self.shows_current_text("dialog")
            self.press("Cancel")
        self.node.call("POST", "archive", {"ids": [memory_id]}, "ada")
        page.reload()
        self.press("Restore")
        self.shows_current_text("dialog")
        self.assertEqual(page.locator(".memory").inner_text().count("hunter2"), 1)
        self.open(self.node.url, "archive")
        self.shows_current_text("main")
        self.examine("archive-fact")
        self.press("Restore It is in the vault")
        self.shows_current_text(".notice.good")

    def test_requests_show_the_current_text(self):
        memory_id = self.edited(namespace="ops")
        self.node.call("POST", "namespaces", {"namespace": "ops", "governance": {"write": "approve", "delete": "approve"}}, "grace")
        self.node.remember("Tokens rotate", namespace="ops")
        self.node.correct(memory_id, "Ask Grace")
        self.node.call("PUT", f"memories/{memory_id}", {"tags": ["secret"]}, "ada")
        self.node.call("DELETE", f"memories/{memory_id}", agent="ada")
        page = self.open(self.node.url, "approvals")
        self.shows_current_text("main")
        expect(page.locator("legend")).to_have_text(["Tags", "Content"])
        self.shows_current_text("li.card:has-text('Update') > .content")
        self.examine("approvals-facts")
        page.locator("li.card", has_text="Delete").get_by_role("button", name="Approve It is in the vault").click()
        self.sees("approved and carried out")
        page.get_by_role("radio", name="Approved").check()
        self.sees("Approved by")
        self.shows_current_text("main")

    def test_an_edit_keeps_the_title_hidden_until_one_is_given(self):
        memory_id = self.node.remember("The password is hunter2", metadata={"user": "ann"})
        page = self.open(self.node.url, f"memories?id={memory_id}")
        self.press("Edit")
        expect(page.get_by_label("Title")).to_have_value("")
        page.get_by_label("Content").fill("It is in the vault")
        self.press("Save")
        self.shows_current_text(".results")
        expect(page.locator(".memory > .content")).to_have_text("It is in the vault")
        self.assertLessEqual({"agent_id": "ada", "user": "ann"}.items(), self.memory(memory_id)["metadata"].items())
        self.press("Edit")
        page.get_by_label("Title").fill("Password")
        self.press("Save")
        expect(page.locator(".row .title, .memory h2")).to_have_text(["Password", "Password"])

    def test_a_correction_marks_the_open_list_search_recall_and_memory(self):
        old = current = self.node.remember("The office is in Bonn")
        pages = [self.open(self.node.url, f"memories?id={old}&{query}") for query in ("", "q=Bonn&mode=search", "q=Bonn")]
        for page in pages:
            expect(page.locator(".row, .memory")).to_have_count(2)
        for town in ("Graz", "Linz"):
            current = self.node.correct(current, f"The office is in {town}")
            for page in pages:
                expect(page.locator(f".row[data-id='{old}'] .outdated, .memory .outdated")).to_have_text(
                    [f"outdated: corrected by {current[:8]}"] * 2)
        page.locator(".memory .outdated a").click()
        expect(page.locator(".memory > .content")).to_have_text("The office is in Linz")
        expect(page.locator(".memory .outdated")).to_have_count(0)

    def test_a_list_does_not_wait_for_its_marks(self):
        self.corrected()
        page, held = self.open(self.node.url, "cluster"), []
        page.route("**/*successors=true", lambda route: held.append(route))
        with page.expect_request("**/*successors=true"):
            page.get_by_role("link", name="Memories").click()
        expect(page.locator(".row")).to_have_count(2)
        self.assertEqual(len(held), 1)
        held[0].abort()

    def test_recall_ranks_as_the_command_does(self):
        node, question = self.enterContext(Node("--rerank-budget-ms", "10000")), "what do unit tests run with"
        old, new = map(node.remember, ["Unit tests run with Jest", "We moved the unit tests from Jest to Vitest"])
        until("both vectors", lambda: (node.status()["vectors"] or {}).get("count") == 2)
        command = self.enterContext(Program("recall", question, "--json", "--no-touch", "--endpoints", node.url))
        hits = json.loads(command.printed(r"(\{.*\})\n"))["memories"]
        page = self.open(node.url, f"memories?q={question}")
        expect(page.locator(".row .excerpt")).to_have_text([hit["content"] for hit in hits])
        page.locator(f".row[data-id='{old}']").click()
        expect(page.locator(".outdated:visible")).to_have_text([f"may be outdated: see {new[:8]}"] * 2)
        self.examine("followed")

    def test_deleting_a_correction_warns_that_the_earlier_text_is_current(self):
        old, new = self.corrected()
        page = self.open(self.node.url, f"memories?id={new}")
        self.sees("outdated: corrected by")
        self.press("Delete")
        self.press("Delete")
        expect(page.locator("#warning")).to_contain_text(old)
        expect(page.locator("#warning")).to_contain_text("current again")
        expect(page.locator(".outdated:visible")).to_have_count(0)
        self.examine("warning")
        self.press("Dismiss")
        expect(page.locator("#warning")).to_be_empty()

    def test_the_node_ignores_no_field_of_the_page(self):
        for query, path in [("", "memories?namespace"), ("q=a&mode=search", "search"), ("q=a", "recall")]:
            page = self.open(self.node.url, "cluster")
            with page.expect_request(lambda request: f"/api/v1/{path}" in request.url) as sent:
                page.goto(f"{self.node.url}/console/#/memories?namespace=a&tier=long&agent=a&tag=a&{query}")
            # The browser does not always keep the body of a response, so the request is sent again.
            answer = page.request.fetch(sent.value)
            self.assertEqual([answer.status, answer.json().get("warning")], [200, None])


class CorrectingAndForgetting(OwnNode):
    def correct(self, text):
        self.press("Correct")
        self.page.get_by_label("New text").fill(text)
        self.press("Correct")

    def test_a_correction_replaces_a_memory_which_then_offers_no_other(self):
        old = self.node.remember("The office is in Bonn")
        page = self.open(self.node.url, f"memories?id={old}", **LOOKS["narrow"])
        self.press("Correct")
        expect(page.get_by_label("New text")).to_have_value("The office is in Bonn")
        self.press("Correct")
        self.sees("still the old text")
        self.examine("correct")
        page.get_by_label("New text").fill("The office is in Graz")
        self.press("Correct")
        expect(page.locator(".memory > .content")).to_have_text("The office is in Graz")
        [new] = self.node.call("GET", f"memories/{old}?successors=true")["successors"]
        self.assertEqual(self.memory(new)["metadata"]["agent_id"], "console")
        page.locator(".memory .lines a").click()
        expect(page.locator(".memory .outdated")).to_contain_text(f"corrected by {new[:8]}")
        expect(page.get_by_role("button", name="Correct", exact=True)).to_have_count(0)

    def test_a_correction_that_comes_second_is_refused_and_keeps_what_was_typed(self):
        old = self.node.remember("The office is in Bonn")
        page = self.open(self.node.url, f"memories?id={old}")
        self.press("Correct")
        page.get_by_label("New text").fill("The office is in Linz")
        new = self.node.correct(old, "The office is in Graz")
        self.press("Correct")
        expect(page.get_by_role("alert")).to_contain_text(new)
        expect(page.get_by_label("New text")).to_have_value("The office is in Linz")
        expect(page.locator(".memory .outdated")).to_contain_text(new[:8])

    def test_a_correction_shows_its_warning_and_the_copies_that_are_still_current(self):
        text = " ".join(f"Room {number} of the office is in Bonn." for number in range(20))
        old = self.node.store("Rooms", text)
        self.node.store("Copy of the rooms", text)
        page = self.open(self.node.url, f"memories?id={old}")
        self.correct("We moved")
        expect(page.locator("#warning")).to_contain_text("The old text said much more")
        expect(page.locator("#warning a")).to_have_text(["Copy of the rooms"])
        self.examine("correction-warning")

    def test_a_policy_queues_a_correction_and_refuses_to_forget(self):
        old = self.node.remember("The office is in Bonn", namespace="ops")
        policy = {"write": "approve", "delete": "approve"}
        self.node.call("POST", "namespaces", {"namespace": "ops", "governance": policy}, "grace")
        page = self.open(self.node.url, f"memories?id={old}")
        self.correct("The office is in Graz")
        self.sees("Your request waits under Approvals")
        expect(page.locator("#waiting")).to_contain_text("1")
        self.press("Forget")
        self.press("Forget")
        expect(page.get_by_role("alert")).to_contain_text("approval")
        self.assertEqual(self.memory(old)["content"], "The office is in Bonn")

    def test_a_correction_is_forgotten_and_restored_with_the_text_that_it_replaced(self):
        old = self.node.remember("The office is in Bonn")
        new = self.node.correct(old, "The office is in Graz")
        page = self.open(self.node.url, f"memories?id={new}")
        self.press("Forget")
        self.sees("The office is in Bonn, is forgotten with it")
        self.examine("forget")
        self.press("Forget")
        self.sees("choose Restore here or under Archive")
        expect(page.locator(".row .excerpt")).to_have_count(0)
        archived = self.node.call("GET", "archive")["archived"]
        self.assertEqual({row["id"]: row["archive_reason"] for row in archived}, {old: "forget", new: "forget"})
        self.press("Restore")
        self.press("Restore")
        expect(page.locator(f".row[data-id='{old}'] .outdated")).to_contain_text(new[:8])

    def test_the_list_marks_a_pin(self):
        self.node.store("Lantern")
        pinned = self.node.store("Anchor", priority=10)
        page = self.open(self.node.url, "memories")
        expect(page.locator(".row", has_text="pinned")).to_have_attribute("data-id", pinned)

    def test_a_memory_that_is_already_gone_is_not_called_forgotten(self):
        memory_id = self.node.store("Lantern")
        self.open(self.node.url, f"memories?id={memory_id}")
        self.press("Forget")
        self.node.call("DELETE", f"memories/{memory_id}", agent="ada")
        self.press("Forget")
        self.sees("was removed since you opened it")


class Notes(OwnNode):
    """Files that `mneme mine` has stored."""

    def mine(self, files):
        """Returns the ids of the notes by their paths in a new repository."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve() / "shop"
        subprocess.run(["git", "init", "--quiet", folder], check=True)
        for path, text in files.items():
            (folder / path).parent.mkdir(exist_ok=True)
            (folder / path).write_text(text)
        command = self.enterContext(Program("mine", folder, "-n", "shop", "--endpoints", self.node.url))
        self.assertEqual(command.process.wait(PATIENCE_SECONDS), 0, command.output.read_text())
        rows = self.node.call("GET", "memories")["memories"]
        return {row["metadata"]["mined_id"].split("//")[1]: row["id"] for row in rows}

    def test_every_view_names_the_file(self):
        ids = self.mine({"api/README.md": "# Setup\nPort 8001", "billing/README.md": "# Setup\nPort 8002"})
        billing = ids["billing/README.md"]
        self.node.call("POST", "links", {"source_id": ids["api/README.md"], "target_id": billing})
        for section in ("memories", "memories?q=8002", "memories?q=8002&mode=search", f"graph?id={billing}",
                        f"memories?id={ids['api/README.md']}"):
            with self.subTest(section):
                page = self.open(self.node.url, section)
                expect(page.locator("main")).to_contain_text("billing/README.md")
                expect(page.locator("main")).not_to_contain_text("Setup (2)")
        page = self.open(self.node.url, f"memories?id={billing}")
        expect(page.locator(".memory h2")).to_have_text("billing/README.md")
        self.press("Edit")
        expect(page.get_by_label("Title")).to_have_value(self.memory(billing)["title"])

    def test_the_path_follows_the_rule_of_the_node(self):
        def note(title, mined_id, source="mine-markdown"):
            metadata = {"mined_from": source, "mined_id": mined_id, "mined_path": "/home/ada/shop/a.md"}
            return {"title": title, "content": "# Setup\nPort 8001", "namespace": "shop", "metadata": metadata}
        examples = [
            (note("Setup (2)", "shop//api/a.md"), "api/a.md"),
            (note("Setup", "example.com/acme/billing//a.md"), "billing/a.md"),
            (note("ports (2)", "shop//ports.md"), "ports.md"),
            (note("Hosts (2)", "shop//a.md"), "a.md (Hosts)"),
            (note("Setup (part 2)", "shop//a.md"), "a.md (Setup (part 2))"),
            (note("Setup", "shop//a.md#checkout-12ab"), "/home/ada/shop/a.md"),
            (note("Setup", "/notes/a.md"), "/notes/a.md"),
            (note("Setup", "12ab"), "Setup"),
            (note("Setup", 7), "Setup"),
            (note("Setup", "shop//a.md", "mine-slack"), "Setup"),
        ]
        titles = self.open(self.node.url).evaluate("""async (memories) => {
          const { shown } = await import(new URL('format.js', location.href));
          return memories.map((memory) => shown(memory).title);
        }""", [memory for memory, _ in examples])
        self.assertEqual(titles, [title for _, title in examples])

    def test_a_note_offers_no_correction_and_forgetting_it_names_its_file(self):
        ids = self.mine({"api/README.md": "# Setup\nPort 8001"})
        page = self.open(self.node.url, f"memories?id={ids['api/README.md']}")
        self.sees("To correct this note, edit its file")
        expect(page.get_by_role("button", name="Correct", exact=True)).to_have_count(0)
        self.press("Forget")
        self.sees("The text is from api/README.md, and returns with the next mneme mine unless you edit that file.")
        self.examine("forget-note")
        self.press("Forget")
        self.sees("This memory was archived")
        expect(page.locator(".memory h2")).to_have_text("api/README.md")
        page.get_by_role("link", name="Archive").click()
        expect(page.locator("li.card h2")).to_have_text("api/README.md")

    def test_front_matter_is_shown_as_names_and_values(self):
        front = f"# A comment\ntitle: *Ports*\ntags:\n- a\n- b\ndraft:\nowner:\n  name: Ada\n{MARKUP}: {MARKUP}\nstray"
        names = ["No name", "title", "tags", "draft", "owner", MARKUP, "No name"]
        values = ["# A comment", "*Ports*", "- a\n- b", "", "  name: Ada", MARKUP, "stray"]
        memory_id = self.mine({"ports.md": f"---\n{front}\n---\nUse **8001**."})["ports.md"]
        for look, options in LOOKS.items():
            page = self.open(self.node.url, f"memories?id={memory_id}", **options)
            expect(page.locator(".front-matter dt")).to_have_text(names)
            self.assertEqual(page.locator(".front-matter dd").all_text_contents(), values)
            expect(page.locator(".memory .markdown > p")).to_have_text(["Use 8001."])
            expect(page.locator("main img")).to_have_count(0)
            self.examine(f"note-{look}")
        for section in ("memories", "memories?q=8001", "memories?q=Ada"):
            expect(self.open(self.node.url, section).locator(".row .excerpt")).to_have_text(["Use 8001."])
        self.node.call("POST", "archive", {"ids": [memory_id]}, "ada")
        for section in ("archive", f"memories?id={memory_id}"):
            expect(self.open(self.node.url, section).locator(".front-matter dt")).to_have_text(names)

    def test_only_a_closed_block_of_names_that_starts_a_note_is_front_matter(self):
        def note(content, part=1):
            return {"content": content, "metadata": {"mined_from": "mine-markdown", "mined_part": part}}
        examples = [
            (note("---\r\n  a: 1\r\n  b: 2\r\n---\r\nText"), ["a", "b"]),
            (note("---\na: 1\n---"), ["a"]),
            (note("---\na: 1\nText"), []),
            (note("---\nText\n---\nMore"), []),
            (note("---\na: 1\n---\nText", part=2), []),
            ({"content": "---\na: 1\n---\nText"}, []),
        ]
        found = self.open(self.node.url).evaluate("""async (memories) => {
          const { memoryText } = await import(new URL('markdown.js', location.href));
          return memories.map((memory) => [...memoryText(memory).querySelectorAll('dt')].map((dt) => dt.textContent));
        }""", [memory for memory, _ in examples])
        self.assertEqual(found, [names for _, names in examples])


class Markdown(OwnNode):
    def run_with_renderer(self, body, argument=None):
        return self.open(self.node.url).evaluate(
            "async (argument) => { const { markdown } = await import(new URL('markdown.js', location.href));" + body + "}",
            argument)

    def test_examples(self):
        examples = {
            "a *b* **c *d*** ~~e~~ ``x`*y*`` \\*z*":
                "<p>a <em>b</em> <strong>c <em>d</em></strong> <s>e</s> <code>x`*y*</code> *z*</p>",
            "2*3*4 a_b_c __init__ team/** **/*.js\nnext": "<p>2*3*4 a_b_c __init__ team/** **/*.js\nnext</p>",
            "````\n```\n\t<b>\n````\n# H\n---": "<pre><code>```\n\t&lt;b&gt;</code></pre>\n<h3>H</h3>\n<hr>",
            "- a\n  - b\n\n> 1. c": "<ul><li><p>a</p>\n<ul><li><p>b</p>\n</li></ul>\n</li></ul>\n"
                                    "<blockquote><ol><li><p>c</p>\n</li></ol>\n</blockquote>",
            "a|b\n-|-\n1\\|2|3|4": "<div><table><thead><tr><th>a </th><th>b </th></tr></thead>"
                                   "<tbody><tr><td>1|2 </td><td>3 </td><td>4 </td></tr></tbody></table></div>",
            "[a](https://x.test/b_(c)) http://x.test/.": '<p><a href="https://x.test/b_(c)">a</a> '
                                                         '<a href="http://x.test/">http://x.test/</a>.</p>',
            "![cat](https://x.test/c.png)": '<p><a href="https://x.test/c.png">Image: cat</a></p>',
            "[a](JavaScript:f()) [b](data:,x) [c](/d)": "<p>[a](JavaScript:f()) [b](data:,x) [c](/d)</p>",
        }
        found = self.run_with_renderer("return argument.map((text) => markdown(text).innerHTML.trim());", list(examples))
        self.assertEqual([re.sub(r' (?!href)\w+="[^"]*"', "", html) for html in found], list(examples.values()))

    def test_random_texts_keep_their_words_and_make_only_safe_elements(self):
        self.assertEqual(self.run_with_renderer(r"""
          let seed = 1;
          const next = (bound) => (seed = (seed * 48271) % 2147483647) % bound;
          const pieces = ['Ж', 'Ж', ' ', '    ', '\t', '\n', '\n', '\r', '*', '**', '_', '~~', '`', '\n```\n', '[', '![', ']',
            '](', ')', '](https://x.test)', '](javascript:f)', 'http://x.test ', '|', '\n-|-\n', '- ', '1. ', '> ', '# ',
            '\\', '<img src=x onerror=f>', '<script>', '&lt;', '\u2028', '\0', '\ud800'];
          const tags = /^(P|H3|HR|PRE|CODE|EM|STRONG|S|A|UL|OL|LI|BLOCKQUOTE|DIV|TABLE|THEAD|TBODY|TR|TH|TD)$/;
          const isSafe = (element) => tags.test(element.tagName) && !element.matches('a a')
            && (element.tagName !== 'A' || /^https?:$/.test(element.protocol))
            && element.getAttributeNames().every((name) => /^(href|title|target|rel|class|dir|tabindex|start|value)$/.test(name));
          const letters = (text) => text.split('Ж').length;
          return Array.from({ length: 5000 }, () => Array.from({ length: next(60) }, () => pieces[next(pieces.length)]).join(''))
            .filter((text) => {
              const made = markdown(text);
              // The word after an opening fence names a language, and the target of a link is not part of its text.
              const keepsAll = !/```|~~~|\]\(http:/.test(text.replaceAll('\n```\n', '\n'));
              return ![...made.querySelectorAll('*')].every(isSafe) || (keepsAll && letters(made.textContent) !== letters(text));
            }).slice(0, 3).map((text) => JSON.stringify(text));"""), [])

    def test_long_repetitions_end_with_bounded_depth(self):
        """At quadratic cost, these texts would take hours."""
        units = ["[", "[](", "[a](b", "*a ", "*a* ", "> ", "- ", "`", "` `` ", " ", "|", "a|b\n", "|-", "\n", "-\n", "#",
                 "http://.", "_", "1. a\n", "~", "\\"]
        depths = self.run_with_renderer("""
          const depth = (element) => {
            let most = 0;
            for (const child of element.children) most = Math.max(most, depth(child));
            return most + 1;
          };
          const texts = argument.map((unit) => `a|b\\n\\n${unit.repeat(200000 / unit.length)}x`);
          return [...texts, `${'*a '.repeat(30000)}${' a*'.repeat(30000)}`].map((text) => depth(markdown(text)));""", units)
        self.assertLess(max(depths), 50)


class Records(OwnNode):
    def write(self, steps):
        self.node.call("POST", "/api/v2/write", f'{{"steps":[{steps}]}}'.encode(), "ada")

    def test_spaces_are_browsed_in_light_dark_and_narrow(self):
        sample.add_records(self.node)
        for look, options in LOOKS.items():
            page = self.open(self.node.url, "records", **options)
            expect(page.locator(".spaces li")).to_have_text(["langgraph3 records", "sessions1 record"])
            self.examine(f"records-{look}")
            page.locator(".spaces").get_by_role("link", name="langgraph").click()
            expect(page.locator(".row .title")).to_have_text(["step-0003", "ada", "grace"])
            page.locator(".row", has_text="ada").click()
            expect(page.locator("pre.value").first).to_contain_text('"age": 36')
            self.examine(f"record-{look}")

    def test_records_are_found_by_words_key_and_filter_and_paged(self):
        sample.add_records(self.node)
        page = self.open(self.node.url, "records")
        for mode, text, key in [("Words", "compilers", "grace"), ("Key", "tick", "ticket-1182"),
                                ("Filter", '{"age": {"$gt": 30}}', "ada")]:
            page.get_by_role("radio", name=mode).check()
            page.get_by_role("searchbox").fill(text)
            expect(page.locator(".row .title")).to_have_text([key])
        page.get_by_role("searchbox").fill('{"age"')
        self.sees("not valid JSON")
        page.get_by_role("searchbox").fill("")
        self.write(",".join(['{"op":"append","space":["log"],"value":1}'] * 30))
        self.press("Next")
        expect(page.locator(".row")).to_have_count(9)

    def test_a_value_is_shown_exactly_and_deleted_only_if_unchanged(self):
        value = '{"2":1180591620717411303424,"1":[1.0,{}],"value":"<img src=x>\\"}"}'
        put = f'{{"op":"put","space":["a/b"],"key":"","value":{value}}}'
        self.write(put + ',{"op":"put","space":["raw"],"key":"blob","bytes":"AP8="}')
        page = self.open(self.node.url, "records")
        page.locator(".row", has_text="blob").click()
        expect(page.locator("pre.value")).to_have_text("00 ff")
        page.locator(".row", has_text='"a/b"').click()
        page.reload()
        expect(page.locator("pre.value")).to_have_text(
            '{ "2": 1180591620717411303424, "1": [ 1.0, {} ], "value": "<img src=x>\\"}" }')
        with page.expect_download() as download:
            self.press("Download")
        self.assertEqual(pathlib.Path(download.value.path()).read_text(), value)
        self.press("Delete")
        self.write(put)
        self.press("Delete")
        self.sees("so it was not deleted")
        self.press("Cancel")
        expect(page.locator("[aria-busy]")).to_have_count(0)
        self.press("Delete")
        self.press("Delete")
        self.sees("No such record")
        expect(page.locator(".row .title")).to_have_text(["blob"])


class Following(OwnNode):
    """Live updates."""

    def follow(self, section=""):
        """Opens the page, and waits until it has the stream."""
        page = self.open(self.node.url, "cluster")
        with page.expect_response(lambda response: "/watch" in response.url and response.ok):
            page.reload()
        page.goto(f"{self.node.url}/console/#/{section}")
        return page

    def set_hidden(self, is_hidden):
        self.page.evaluate("""(value) => {
          Object.defineProperty(document, 'hidden', { value, configurable: true });
          document.dispatchEvent(new Event('visibilitychange'));
        }""", is_hidden)

    def test_changes_appear_around_the_focused_row(self):
        first = self.node.store("First")
        page = self.follow()
        page.locator(".row").focus()
        page.evaluate("document.activeElement.addEventListener('blur', () => { window.hasBlurred = true; })")
        second = self.node.store("Second")
        expect(page.locator(".row .title")).to_have_text(["Second", "First"])
        self.change(first, "News")
        expect(page.locator(".row .excerpt")).to_have_text(["News", "Some text."])
        self.node.call("DELETE", f"memories/{second}", agent="ada")
        expect(page.locator(".row .title")).to_have_text(["First"])
        expect(page.locator(".row")).to_be_focused()
        self.assertIsNone(page.evaluate("window.hasBlurred"))

    def test_an_open_editor_is_left_alone_and_the_next_one_has_the_new_text(self):
        memory_id = self.node.store("Lantern", "Old")
        self.node.call("POST", "namespaces", {"namespace": "vault", "governance": {"write": "approve"}}, "grace")
        page = self.follow(f"memories?id={memory_id}")
        self.press("Edit")
        page.get_by_role("textbox", name="Content").focus()
        self.change(memory_id, "New")
        self.node.store("Request", namespace="vault")
        expect(page.locator("#waiting")).to_have_text("1 waiting")
        expect(page.get_by_role("textbox", name="Content")).to_be_focused()
        expect(page.get_by_role("textbox", name="Content")).to_have_value("Old")
        expect(page.locator(".memory > .content")).to_have_text("Old")
        page.keyboard.press("Escape")
        expect(page.locator(".memory > .content")).to_have_text("New")
        page.keyboard.press("Enter")
        expect(page.get_by_role("textbox", name="Content")).to_have_value("New")

    def test_requests_appear_and_leave(self):
        self.node.call("POST", "namespaces", {"namespace": "vault", "governance": {"write": "approve"}}, "grace")
        page = self.follow("approvals")
        self.sees("Nothing waits")
        self.node.store("Request", namespace="vault")
        expect(page.get_by_role("heading", name="Request")).to_be_visible()
        self.node.call("POST", f"pending/{self.node.call('GET', 'pending')['pending'][0]['id']}/reject", agent="grace")
        self.sees("Nothing waits")

    def test_a_hidden_tab_has_no_stream_and_resumes_or_reloads_later(self):
        page = self.follow()
        self.node.store("First")
        expect(page.locator(".row")).to_have_count(1)
        for count, is_too_old in [(2, False), (3, True)]:
            with page.expect_event("requestfailed", lambda request: "/watch" in request.url):
                self.set_hidden(True)
            self.node.store(f"Note {count}")
            if is_too_old:
                page.route("**/watch?after=*", lambda route: route.fulfill(status=410, json={"error": "too old"}))
            with page.expect_request("**/watch?after=*"):
                self.set_hidden(False)
            expect(page.locator(".row")).to_have_count(count)

    def test_an_interruption_is_shown_until_the_stream_is_back(self):
        page = self.follow()
        page.route("**/api/v2/watch*", lambda route: route.abort())
        page.reload()
        self.sees("Live updates are interrupted")
        self.examine("interrupted")
        self.node.store("Meanwhile")
        page.unroute("**/api/v2/watch*")
        expect(page.locator(".row .title")).to_have_text(["Meanwhile"])
        expect(page.locator("#interrupted")).to_be_empty()


class BehindAProxy(OwnNode):
    """Real proxies, with the settings of the manual. They serve the node under a prefix."""

    def test_a_memory_is_changed_although_compression_changes_its_etag(self):
        text = " Only a long response is compressed." * 40
        for start, etag in [(reverse_proxies.caddy, r'"\d+-gzip"'), (reverse_proxies.nginx, r'W/"\d+"')]:
            with self.subTest(start.__name__):
                url = start(self.node.sandbox, self.node.url)
                memory_id = self.node.store("Lantern", "First." + text)
                page = self.open(url, f"memories?id={memory_id}")
                with page.expect_response(re.compile(f"/api/v1/memories/{memory_id}")) as read:
                    page.reload()
                self.assertRegex(read.value.headers["etag"], etag)
                self.press("Edit")
                page.get_by_role("textbox", name="Content").fill("Second." + text)
                with page.expect_response(lambda response: response.request.method == "PUT") as saved:
                    self.press("Save")
                self.assertEqual(saved.value.status, 200, saved.value.text())
                expect(page.locator(".memory > .content")).to_contain_text("Second.")
                self.press("Edit")
                page.get_by_role("textbox", name="Content").fill("Mine." + text)
                self.change(memory_id, "Theirs." + text)
                self.press("Save")
                page.get_by_role("group", name="Content").get_by_label("Yours").check()
                self.press("Save what is chosen")
                expect(page.locator(".memory > .content")).to_contain_text("Mine.")
                self.change(memory_id, "Live." + text)
                expect(page.locator(".memory > .content")).to_contain_text("Live.")
                self.press("Delete")
                self.press("Delete")
                self.sees("No memories yet")

    def test_a_slash_in_a_name_reaches_the_node_encoded(self):
        for start in [reverse_proxies.caddy, reverse_proxies.nginx]:
            with self.subTest(start.__name__):
                url = start(self.node.sandbox, self.node.url)
                self.node.sandbox.run("lease", "run", "deploy/shop", "--agent-id=ada", f"--endpoints={url}", "--", "true")


class Operating(Visit):
    def test_the_address_that_a_node_prints_leads_to_the_page(self):
        node = self.enterContext(Node("--no-embeddings"))
        page = self.open(node.printed(r"console at (\S+)\n"))
        self.sees("No memories yet")
        page.goto(node.url)
        self.sees("No memories yet")
        command = self.enterContext(Program("console", "--endpoints", node.url))
        self.assertEqual(command.printed(r"(\S+)\n"), node.url + "/console/")

    def test_the_page_follows_an_election_and_the_loss_of_the_majority(self):
        nodes = self.enterContext(cluster())
        sample.fill(nodes[0])
        first = nodes[0].status()["leader_id"]
        others = [node for number, node in enumerate(nodes, 1) if number != first]
        page = self.open(others[0].url, "cluster", color_scheme="dark")
        self.sees("Same as the leader’s")
        self.examine("follower")
        nodes[first - 1].process.kill()
        self.sees(re.compile(f"Node [^{first}] leads|Node {first} is not responding"))
        expect(page.get_by_role("group", name="Elections").get_by_role("row").nth(2)).to_be_visible()
        leader = until("a leader", lambda: next((node for node in others if node.status()["role"] == "leader"), None))
        self.open(leader.url, "cluster", color_scheme="dark", viewport={"width": 1280, "height": 920})
        self.sees(f"Node {first} is not responding")
        self.examine("cluster-dark")
        next(node for node in others if node is not leader).process.kill()
        self.sees("knows of no leader")
        self.page.reload()
        self.sees("knows of no leader")
        leader.process.kill()
        self.sees("Below is the last that it said")

    def test_a_follower_shows_that_the_other_follower_is_dead(self):
        nodes = self.enterContext(cluster())
        _, follower, other = sorted(nodes, key=lambda node: node.status()["role"] != "leader")
        page, other_id = self.open(follower.url, "cluster"), other.status()["node_id"]
        self.sees("1 more may fail")
        other.process.kill()
        self.sees(f"Node {other_id} is not responding")
        expect(page.get_by_role("group", name="Members").get_by_role("row", name=f"Node {other_id} ")).to_contain_text("silent")
        expect(page.locator(".tiles")).to_contain_text("2 of 3No more may fail")
        expect(page.locator(".notice.good")).to_have_count(0)
        self.examine("degraded")

    def test_the_newest_backup_is_shown(self):
        node = self.enterContext(Node("--no-embeddings"))
        node.store("Lantern")
        self.open(node.url, "cluster")
        self.sees("No backup is recorded")
        command = self.enterContext(Program("backup", ".", "--keep", "2", "--endpoints", node.url))
        self.assertEqual(command.process.wait(PATIENCE_SECONDS), 0, command.output.read_text())
        self.sees("Up to entry")
        self.examine("backup")

    def test_the_leader_shows_a_member_falling_behind_and_catching_up(self):
        nodes = self.enterContext(cluster())
        nodes.sort(key=lambda node: node.status()["role"] != "leader")
        leader, slow = nodes[:2]
        leader.store("First")
        until("all have answered", lambda: all(peer["match_index"] for peer in leader.status()["peers"]))
        row = self.open(leader.url, "cluster").get_by_role("group", name="Members").get_by_role(
            "row", name=f"Node {slow.status()['node_id']} ")
        slow.process.send_signal(signal.SIGSTOP)
        for number in range(12):
            leader.store(f"Note {number}")
        expect(row.get_by_role("cell").nth(4)).to_have_text(re.compile(r"[1-9]\d entries"))
        expect(row).to_contain_text("silent")
        slow.process.send_signal(signal.SIGCONT)
        expect(row.get_by_role("cell").nth(4)).to_have_text("0 entries")

    def test_a_node_without_a_port_is_shown_to_whoever_has_the_printed_address(self):
        with Program("personal", "status", "--json") as status:
            endpoint = json.loads(status.printed(r"(\{.*\})\n"))["endpoint"]
            def finish(*arguments):
                with Program(*arguments, home=status.home) as program:
                    self.assertEqual(program.process.wait(PATIENCE_SECONDS), 0, program.output.read_text())
            with Program("console", "--endpoints", endpoint, home=status.home) as command:
                try:
                    address = command.printed(r"(http://\S+#key=\w+)\n")
                    self.open(address.split("#")[0])
                    self.sees("open the whole address")
                    page = self.open(address)
                    self.sees("No memories yet")
                    self.assertNotIn("key=", page.url)
                    finish("store", "--endpoints", endpoint, "-T", "Ladder", "-c", "In the shed")
                    expect(page.locator(".row .title")).to_have_text(["Ladder"])
                    finish("personal", "stop")
                    self.press("New memory")
                    page.get_by_label("Title").fill("Lantern")
                    page.get_by_label("Content").fill("In the cellar")
                    self.press("Store")
                    expect(page.locator(".row .title")).to_have_text(["Lantern", "Ladder"])
                    command.process.send_signal(signal.SIGINT)
                    self.assertEqual(command.process.wait(PATIENCE_SECONDS), 0)
                finally:
                    command.process.kill()
                    finish("personal", "stop")


if __name__ == "__main__":
    arguments = [word for word in sys.argv if word != "--pictures"]
    if not unittest.main(argv=arguments, exit=False, verbosity=2).result.wasSuccessful():
        sys.exit(1)
    for name, source in PICTURES_OF_DOCS.items() if "--pictures" in sys.argv else []:
        subprocess.run(["pngquant", "--force", "--strip", "--nofs", "--output", ROOT / f"docs/pictures/{name}.png",
                        PICTURES / f"{source}.png"], check=True)
