"""Follows the recipes for the chart and the compose file, with their rendered commands as processes.

    containers.py MNEME [PART...]      the parts are: values chart compose"""
import base64
import dataclasses
import importlib
import json
import pathlib
import re
import secrets
import shutil
import subprocess
import sys
import time
import urllib.error
import urllib.request
from typing import Any

from manual import ROOT, Command, Site, expect_cluster, passed, store, until

# `run` installs these, and the type checker does not have them.
yaml, validator = map(importlib.import_module, ("yaml", "kubernetes_validate.utils"))

CHART = str(ROOT / "packaging/helm/mneme")
Manifest = dict[str, Any]


@dataclasses.dataclass
class Container:
    words: list[str]
    variables: dict[str, str]


class Supervisor:
    """Keeps numbered containers running. Whenever it is asked anything, it restarts those that have exited."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.running: dict[int, tuple[Container, subprocess.Popen[bytes]]] = {}

    def start(self, number: int, container: Container) -> None:
        self.running[number] = container, self.site.start(container.words, number, container.variables)

    def stop(self, *numbers: int) -> None:
        processes = [self.running.pop(number)[1] for number in numbers]
        for process in processes:
            process.terminate()
        for process in processes:
            process.wait(timeout=60)

    def lose_volume(self, number: int) -> Container:
        container, process = self.running.pop(number)
        process.kill()
        process.wait()
        shutil.rmtree(self.site.disk(number))
        (self.site.path / f"{number}.log").write_text("")
        return container

    def restart_exited(self) -> None:
        for number, (container, process) in list(self.running.items()):
            if process.poll() is not None:
                self.start(number, container)

    def call(self, number: int, words: list[str], files: Command | None = None) -> str:
        self.restart_exited()
        return self.site.call(words, number, self.running[number][0].variables, files=files)

    def wait_for_log(self, number: int, text: str) -> None:
        def has_logged() -> bool:
            self.restart_exited()
            return text in self.site.log(number)

        until(f"container {number} logs '{text}'", has_logged)

    def expect(self, voters: dict[int, int], title: str) -> None:
        expect_cluster(self.site, self.call, voters, title)


def render(site: Site, *flags: str) -> list[Manifest]:
    """Renders the chart, and validates the result against the oldest supported and the newest Kubernetes."""
    text = site.tool("helm", "template", "mneme", CHART, "--namespace=default", *flags)
    manifests = [one for one in yaml.safe_load_all(text) if one]
    for manifest in manifests:
        if manifest["kind"] not in ("ServiceMonitor", "PodMonitor"):
            for version in ("1.28", validator.latest_version()):
                validator.validate(manifest, version, strict=True)
    return manifests


def only(manifests: list[Manifest], kind: str) -> Manifest:
    (found,) = (one for one in manifests if one["kind"] == kind)
    return found


class Release(Supervisor):
    """Carries out the commands of Helm and kubectl that the manual uses."""

    def __init__(self, site: Site) -> None:
        super().__init__(site)
        self.secrets: dict[str, dict[str, bytes]] = {}
        self.settings: list[str] = []
        self.template: Manifest = {}

    def follow(self, heading: str, block: int = 0) -> None:
        for command in self.site.recipe("kubernetes.md", heading, block):
            self.execute(command)

    def execute(self, command: Command) -> None:
        pairs = zip(command.words, command.words[1:])
        settings = [f"{flag}={value}" for flag, value in pairs if flag.startswith("--set")]
        match command.words:
            case ["mneme", *words]:
                self.site.call(words, 0, {})
            case ["kubectl", "create", "secret", "generic", name, *files]:
                entries = [file.split("=")[1:] for file in files]
                self.secrets[name] = {
                    pathlib.Path(entry[0]).name: (self.site.path / entry[-1]).read_bytes() for entry in entries}
            case ["kubectl", "exec", pod, "--", "mneme", *words]:
                self.call(int(pod.removeprefix("mneme-")), words)
            case ["helm", "get", "values", "mneme", "--output", "yaml"]:
                assert command.target == str(self.site.path / "values.yaml")
            case ["helm", "uninstall", "mneme", *_]:
                self.stop(*self.running)
            case ["helm", "install", "mneme", _, *flags]:
                self.settings = (self.settings if "values.yaml" in flags else []) + settings
                self.apply("install")
            case ["helm", "upgrade", "mneme", _, "--reuse-values", *_]:
                self.upgrade(*settings)
            case _:
                raise AssertionError(f"the test cannot run {command.words}")

    def upgrade(self, *settings: str) -> None:
        self.settings += settings
        self.apply("upgrade")

    def apply(self, action: str) -> None:
        manifests = render(self.site, *self.settings, *["--is-upgrade"] * (action == "upgrade"))
        for secret in (one for one in manifests if one["kind"] == "Secret"):
            data = {name: base64.b64decode(text) for name, text in secret["data"].items()}
            self.secrets.setdefault(secret["metadata"]["name"], data)
        self.run_hooks(manifests, f"pre-{action}")
        stateful_set = only(manifests, "StatefulSet")["spec"]
        numbers = range(1, stateful_set["replicas"] + 1)
        outdated = list(self.running) if self.template != stateful_set["template"] else []
        self.template = stateful_set["template"]
        self.stop(*(number for number in self.running if number not in numbers))
        for number in numbers:
            if number not in self.running:
                self.start(number, self.container(self.template["spec"], number))
        for number in reversed(numbers):
            if number in outdated:
                self.stop(number)
                self.start(number, self.container(self.template["spec"], number))
            until(f"pod {number} is ready", lambda: self.probe(number, "readinessProbe") == 200)
        self.run_hooks(manifests, f"post-{action}")

    def run_hooks(self, manifests: list[Manifest], hook: str) -> None:
        for job in manifests:
            if hook in job["metadata"].get("annotations", {}).get("helm.sh/hook", "").split(","):
                pod = job["spec"]["template"]["spec"]
                claims = [one["persistentVolumeClaim"] for one in pod["volumes"] if "persistentVolumeClaim" in one]
                number = int(claims[0]["claimName"].removeprefix("data-mneme-")) if claims else 0
                container = self.container(pod, number)
                self.site.call(container.words, number, container.variables)

    def cron_job_pod(self) -> Manifest:
        job = only(render(self.site, *self.settings), "CronJob")["spec"]["jobTemplate"]["spec"]
        return dict(job["template"]["spec"])

    def container(self, pod: Manifest, number: int) -> Container:
        (container,) = pod["containers"]
        places = self.mount(pod, number)
        variables: dict[str, str] = {}

        def expanded(text: str) -> str:
            text = re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], text)
            for mount_point, place in places.items():
                text = re.sub(f"(?<![^=]){mount_point}(?![^/])", place, text)
            return text

        for variable in container.get("env", []):
            match variable.get("valueFrom"):
                case {"secretKeyRef": {"name": name, "key": key}}:
                    variables[variable["name"]] = self.secrets[name][key].decode()
                case {"fieldRef": {"fieldPath": "metadata.labels['apps.kubernetes.io/pod-index']"}}:
                    variables[variable["name"]] = str(number)
                case _:
                    variables[variable["name"]] = expanded(variable["value"])
        return Container([expanded(word) for word in container["args"]], variables)

    def mount(self, pod: Manifest, number: int) -> dict[str, str]:
        """Writes the pod's secrets, and returns the directories that stand for its mount points."""
        mounts = {mount["name"]: mount["mountPath"] for mount in pod["containers"][0]["volumeMounts"]}
        places = {}
        for volume in pod["volumes"]:
            if "secret" in volume:
                place = places[mounts[volume["name"]]] = f"mounts-{number}/{volume['name']}"
                data = self.secrets[volume["secret"]["secretName"]]
                for item in volume["secret"].get("items", [{"key": key, "path": key} for key in data]):
                    file = self.site.path / place / item["path"]
                    file.parent.mkdir(parents=True, exist_ok=True)
                    file.write_bytes(data[item["key"]])
            elif volume["name"] in ("restore", "backups"):
                places[mounts[volume["name"]]] = volume["persistentVolumeClaim"]["claimName"]
        return places

    def probe(self, number: int, kind: str) -> int:
        self.restart_exited()
        (container,) = self.template["spec"]["containers"]
        request = container[kind]["httpGet"]
        (port,) = (one["containerPort"] for one in container["ports"] if one["name"] == request["port"])
        url = self.site.localized(f"http://10.0.0.{number}:{port}{request['path']}", number)
        try:
            return int(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=5).status)
        except urllib.error.HTTPError as error:
            return error.code


def try_values(site: Site) -> None:
    image = "--set=image.repository=mneme"
    usual = [image] + [f"--set={one}" for one in (
        "podLabels.team=7", "podLabels.app\\.kubernetes\\.io/name=other", "podAnnotations.scrape=true",
        "priorityClassName=high", "serviceAccountName=memory", "service.annotations.internal=true",
        "topologySpreadConstraints[0].maxSkew=1", "topologySpreadConstraints[0].topologyKey=zone",
        "topologySpreadConstraints[0].whenUnsatisfiable=DoNotSchedule", "extraEnv[0].name=TZ", "extraEnv[0].value=UTC",
        "extraEnvFrom[0].secretRef.name=more", "extraVolumes[0].name=model", "extraVolumes[0].configMap.name=model",
        "extraVolumeMounts[0].name=model", "extraVolumeMounts[0].mountPath=/model", "initContainers[0].name=fetch",
        "podSecurityContext.runAsUser=1000", "securityContext.readOnlyRootFilesystem=false",
        "serviceMonitor.enabled=true", "serviceMonitor.labels.release=prometheus", "tlsSecret=certs")]
    site.tool("helm", "lint", "--strict", CHART, *usual)
    manifests = render(site, "--is-upgrade", *usual)
    stateful_set = only(manifests, "StatefulSet")["spec"]
    labels, pod = stateful_set["template"]["metadata"]["labels"], stateful_set["template"]["spec"]
    selector, (container,) = stateful_set["selector"]["matchLabels"], pod["containers"]
    assert labels["team"] == "7" and selector.items() <= labels.items()
    assert not selector.items() <= only(manifests, "Job")["spec"]["template"]["metadata"]["labels"].items()
    assert pod["priorityClassName"] == "high" and pod["securityContext"]["runAsUser"] == 1000
    assert pod["topologySpreadConstraints"][0]["labelSelector"] == stateful_set["selector"]
    assert container["env"][-1]["name"] == "TZ" and container["securityContext"]["readOnlyRootFilesystem"] is False
    assert pod["volumes"][-1]["name"] == container["volumeMounts"][-1]["name"] == "model"
    monitored = only(manifests, "ServiceMonitor")["spec"]["selector"]["matchLabels"].items()
    assert [one["metadata"]["name"] for one in manifests
            if one["kind"] == "Service" and monitored <= one["metadata"]["labels"].items()] == ["mneme-nodes"]
    passed("chart: the usual values reach valid manifests")

    backup = [image, "--set=backup.enabled=true", "--set=backup.deadlineSeconds=null"]
    manifests = render(site, *backup)
    assert only(manifests, "CronJob")["spec"]["jobTemplate"]["spec"]["activeDeadlineSeconds"] < 86_400
    job, claim = only(manifests, "Job"), only(manifests, "PersistentVolumeClaim")["metadata"]["name"]
    assert job["spec"]["template"]["spec"]["volumes"][0]["persistentVolumeClaim"]["claimName"] == claim
    assert "helm.sh/hook" not in job["metadata"].get("annotations", {})
    assert only(render(site, *backup, "--set=image.tag=next"), "Job")["metadata"]["name"] != job["metadata"]["name"]
    passed("chart: a job binds the backup claim at once, and a backup has a deadline")

    place = ["region=eu", "zoneLabel=zone", "seeds={a:1,b:2}", "advertiseUrl=n$(POD_NUMBER):3"]
    manifests = render(site, image, *(f"--set=site.{one}" for one in place))
    (container,) = only(manifests, "StatefulSet")["spec"]["template"]["spec"]["containers"]
    assert container["args"][-5:] == [
        "--region=eu", "--zone", "$(POD_ZONE)", "--seeds=a:1,b:2", "--advertise-url=n$(POD_NUMBER):3"]
    assert container["env"][1]["valueFrom"]["fieldRef"]["fieldPath"] == "metadata.labels['zone']"
    passed("chart: region, zone, seeds and URL become flags")

    index = [f"--set=index.{one}" for one in ("enabled=true", "postgresSecret=database", "keySecret=reader")]
    manifests = render(site, *usual, *index)
    template = only(manifests, "Deployment")["spec"]["template"]
    labels, (container,) = template["metadata"]["labels"].items(), template["spec"]["containers"]
    secrets = {one["name"]: one["valueFrom"]["secretKeyRef"]["name"] for one in container["env"] if "valueFrom" in one}
    assert secrets == {"MNEME_API_KEY": "reader", "MNEME_INDEX_POSTGRES": "database"}
    assert container["image"].endswith("-index") and not selector.items() <= labels
    assert only(manifests, "PodMonitor")["spec"]["selector"]["matchLabels"].items() <= labels
    passed("chart: mneme-index has its own pods, key and monitor")

    # `helm upgrade --reuse-values` from release 0.2.0 has `founded`, and lacks the values that were added since.
    released = ("image nodes existingKeySecret tlsSecret storage service networkPolicy extraArgs resources "
                "podAnnotations nodeSelector tolerations affinity").split()
    added = yaml.safe_load(pathlib.Path(CHART, "values.yaml").read_text()).keys() - released
    absent = [f"--set={name}=null" for name in (*added, "storage.directory", "service.annotations")]
    upgraded = only(render(site, image, "--is-upgrade", "--set=founded=true", *absent), "StatefulSet")
    assert upgraded == only(render(site, image), "StatefulSet")
    passed("chart: the values of release 0.2.0 are accepted")


def try_chart(site: Site) -> None:
    release = Release(site)
    release.follow("Install with TLS")
    release.call(1, store("first"))
    # The delay is for load balancers, and would only slow down the many restarts below.
    release.upgrade("--set=extraArgs={--require-client-cert,--shutdown-delay=0}")
    release.expect({1: 1, 2: 2, 3: 3}, "first")
    assert release.probe(1, "startupProbe") == release.probe(1, "livenessProbe") == 200
    passed("chart: three pods bootstrap, and their probes work with --require-client-cert")

    for added in ({4: 4, 5: 5}, {4: 104, 5: 105}):
        grow, shrink = site.recipe("kubernetes.md", "Add and remove nodes")
        release.execute(grow)
        release.expect({1: 1, 2: 2, 3: 3} | added, "first")
        release.execute(shrink)
        release.expect({1: 1, 2: 2, 3: 3}, "first")
    passed("chart: it scales to five and back, and again on the volumes that remained")

    release.start(2, release.lose_volume(2))
    release.wait_for_log(2, "mneme cluster remove 2")
    release.follow("Replace a pod that lost its volume")
    release.expect({1: 1, 2: 102, 3: 3}, "first")
    release.follow("Replace a pod that lost its volume", 1)
    release.start(1, release.lose_volume(1))
    release.expect({1: 101, 2: 102, 3: 3}, "first")
    passed("chart: a pod that lost its volume is replaced with TLS, once that is allowed")

    for claim in ("backups", "mneme-backups"):
        (site.path / claim).mkdir()
    release.follow("Scheduled backups")
    release.settings.append("--set=backup.keep=1")
    for _ in range(2):
        job = release.container(release.cron_job_pod(), 0)
        site.call(job.words, 0, job.variables)
    (backup,) = (site.path / "mneme-backups").iterdir()
    backup.rename(site.path / "backups/mneme.tar")
    passed("chart: the CronJob keeps the newest verified backup")
    release.call(2, store("second"))
    lose_majority(release)
    release.follow("Restart from a survivor")
    release.expect({1: 1, 2: 102, 3: 3}, "second")
    passed("chart: two empty pods start no second cluster, and the survivor becomes three nodes")

    release.follow("Restore a backup")
    release.expect({1: 1, 2: 2, 3: 3}, "first")
    assert "second" not in release.call(3, ["list", "--namespace=test"])
    passed("chart: a backup is restored")


def lose_majority(release: Release) -> None:
    """Pods 1 and 3 come back empty while pod 2 is down."""
    survivor = release.running[2][0]
    release.stop(2)
    for number, container in [(number, release.lose_volume(number)) for number in (1, 3)]:
        release.start(number, container)
        release.wait_for_log(number, " ready: ")
    # Several election timeouts.
    time.sleep(4)
    for number in (1, 3):
        assert release.probe(number, "readinessProbe") == 503 and release.probe(number, "livenessProbe") == 200
    release.start(2, survivor)
    for number in (1, 3):
        release.wait_for_log(number, "waiting to join")


class Project(Supervisor):
    """Carries out the commands of Docker Compose that the manual uses."""

    def __init__(self, site: Site) -> None:
        super().__init__(site)
        key = secrets.token_hex(32)
        (site.path / "key").write_text(key)
        (site.path / ".env").write_text(f"MNEME_API_KEY={key}\n")
        shutil.copy(ROOT / "packaging/compose.yaml", site.path)

    def services(self) -> dict[int, Manifest]:
        services = json.loads(self.site.tool("docker-compose", "config", "--format=json"))["services"]
        # The nodes depend on this service, and see its volume under another path.
        command = [word.replace("/var/lib/mneme/", "") for word in services.pop("certs")["command"]]
        # The certificates must name the addresses that stand for the containers' names here.
        self.site.call([word.replace("mneme-", "10.0.0.") for word in command], 1, {})
        return {int(name.removeprefix("mneme-")): service for name, service in services.items()}

    def up(self, *names: str) -> None:
        services = {number: one for number, one in self.services().items() if not names or f"mneme-{number}" in names}
        for number, service in services.items():
            words = service["entrypoint"] + service["command"]
            words = [word.replace("/run/secrets/mneme-key", "key").replace("/etc/mneme/", "") for word in words]
            if number not in self.running:
                self.start(number, Container(words[1:], service["environment"]))
        for number, service in services.items():
            until(f"mneme-{number} is healthy", lambda: [self.call(number, service["healthcheck"]["test"][2:])])

    def follow(self, heading: str) -> None:
        for command in self.site.recipe("recovery.md", heading):
            match [word for word in command.words if word != "-T"]:
                case ["docker", "compose", "up", "--wait", *names]:
                    self.up(*names)
                case ["docker", "compose", "down"]:
                    self.stop(*self.running)
                case ["docker", "compose", "exec", name, "mneme", *words]:
                    self.call(int(name.removeprefix("mneme-")), words, command)
                case ["docker", "compose", "run", "--rm", "--entrypoint", "/usr/bin/mneme", name, *words]:
                    self.site.call(words, int(name.removeprefix("mneme-")), {}, files=command)
                case _:
                    raise AssertionError(f"the test cannot run {command.words}")


def try_compose(site: Site) -> None:
    project = Project(site)
    project.up()
    project.call(1, store("first"))
    project.start(2, project.lose_volume(2))
    project.wait_for_log(2, "waiting to join")
    project.follow("Replace a container")
    project.expect({1: 1, 2: 102, 3: 3}, "first")
    with open(site.path / ".env", "a") as settings:
        print("MNEME_IF_LOST=replace", file=settings)
    project.lose_volume(3)
    project.up()
    project.expect({1: 1, 2: 102, 3: 103}, "first")
    passed("compose: a node that lost its volume is replaced, once that is allowed")

    project.follow("Back up the containers")
    project.call(2, store("second"))
    project.lose_volume(1)
    project.lose_volume(3)
    project.follow("Restart from a surviving container")
    project.expect({1: 1, 2: 102, 3: 3}, "second")
    passed("compose: a survivor becomes three nodes")

    project.follow("Restore the containers")
    project.expect({1: 1, 2: 2, 3: 3}, "first")
    assert "second" not in project.call(3, ["list", "--namespace=test"])
    passed("compose: a backup is restored")


def main() -> None:
    parts = {"values": try_values, "chart": try_chart, "compose": try_compose}
    for part in sys.argv[2:] or parts:
        with Site(sys.argv[1]) as site:
            parts[part](site)


main()
