"""Runs the image with the very command lines, variables and secrets that it, the compose file and the chart name.

    containers.py PACKAGES WORK

Docker Compose and Helm render their files. Neither Docker nor Kubernetes takes part: `engine` stands in for them."""
import base64
import json
import os
import pathlib
import re
import secrets
import shutil
import sys
import urllib.error
import urllib.request

import yaml

from engine import Container, Engine, eventually, run

PACKAGES, WORK = map(pathlib.Path, sys.argv[1:])
VERSION = next(PACKAGES.glob("mneme-chart-*.tgz")).name.removeprefix("mneme-chart-").removesuffix(".tgz")
KEY = secrets.token_hex(32)


def passed(text):
    print(f"  ok  {text}", flush=True)


def store(container, *flags):
    container.execute("mneme", "store", "-T", "Deploy day", "-c", "We deploy on Tuesdays", *flags)


def remembers(container, *flags, question="when do we deploy"):
    assert "We deploy on Tuesdays" in container.execute("mneme", "recall", question, "--json", *flags)


def status(container, path, port=9077):
    """Of a request without a key."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        return opener.open(f"http://{container.address}:{port}{path}", timeout=10).status
    except urllib.error.HTTPError as error:
        return error.code


def try_image(engine, image):
    def start(image, files):
        command = image[1]["Entrypoint"] + image[1]["Cmd"]
        return Container(engine, image, "alone", command, {"MNEME_API_KEY": KEY}, files)

    node = start(image, {"/run/secrets/mneme-key": ""})
    assert node.process.wait(timeout=30) == 1 and "mneme-key" in node.log(), node.log()
    files, own = {"/run/secrets/mneme-key": KEY}, "--endpoints=127.0.0.1:9077"
    node = start(image, files)
    node.wait_until_ready()
    store(node, own)
    assert status(node, "/api/v1/memories") == 401
    assert (node.volume / "data").stat().st_uid == 65532
    node.stop()
    passed("the image runs as a plain user, only with a key, and ends with 0 on SIGTERM")

    with_model = PACKAGES / f"mneme-image-model-{VERSION}.tar"
    if with_model.exists():
        node = start(engine.load(with_model, f"mneme:{VERSION}-model"), files)
        node.wait_until_ready()
        eventually(lambda: remembers(node, own, question="weekday for shipping releases"))
        node.stop()
        passed("the image with the model takes over the volume, and recalls by meaning")


def try_compose(engine, image):
    compose = ["docker-compose"] if shutil.which("docker-compose") else ["docker", "compose"]
    environment = {**os.environ, "MNEME_API_KEY": KEY}
    project = json.loads(run(*compose, "-f", PACKAGES / "compose.yaml", "config", "--format=json", env=environment))

    creation = project["services"].pop("certs")

    def create_certificates():
        """Returns the files of the volume, as the nodes see them."""
        job = Container(engine, image, "certs", image[1]["Entrypoint"] + creation["command"], {}, {})
        assert job.process.wait(timeout=60) == 0, job.log()
        files = [path for path in job.volume.rglob("*") if path.is_file()]
        return {f"/etc/mneme/{path.relative_to(job.volume)}": path.read_text() for path in files}

    def up(name, certificates):
        service = project["services"][name]
        assert service["image"] == f"mneme:{VERSION}"
        assert [volume["target"] for volume in service["volumes"]] == [*image[1]["Volumes"], "/etc/mneme"]
        files = certificates | {one["target"]: environment[project["secrets"][one["source"]]["environment"]]
                                for one in service["secrets"]}
        return Container(engine, image, name, service["entrypoint"] + service["command"], service["environment"], files)

    def up_and_healthy():
        certificates = create_certificates()
        nodes = {name: up(name, certificates) for name in project["services"]}
        for name, node in nodes.items():
            eventually(lambda: node.execute(*project["services"][name]["healthcheck"]["test"][1:]))
        return list(nodes.values())

    first, second, third = up_and_healthy()
    store(first)
    first.stop()
    remembers(third)
    second.stop()
    third.stop()
    nodes = up_and_healthy()
    for node in nodes:
        remembers(node)
    for node in nodes:
        node.stop()
    passed("compose: three nodes serve without one of them, and after all have got new addresses")


class Release:
    """The pods of the chart, with the secrets that outlast an upgrade."""

    def __init__(self, engine, image, name, *settings):
        self.engine, self.image, self.name, self.secrets, self.pods = engine, image, name, {}, {}
        self.render(*settings)

    def render(self, *settings):
        flags = [PACKAGES / f"mneme-chart-{VERSION}.tgz", "--namespace=agents"]
        flags += [f"--set={one}" for one in ("image.repository=mneme", *settings)]
        run("helm", "lint", "--strict", *flags)
        objects = list(yaml.safe_load_all(run("helm", "template", self.name, *flags)))
        for secret in (one for one in objects if one["kind"] == "Secret"):
            texts = {name: base64.b64decode(text).decode() for name, text in secret["data"].items()}
            self.secrets.setdefault(secret["metadata"]["name"], texts)
        self.set = next(one for one in objects if one["kind"] == "StatefulSet")
        first = self.set["spec"]["ordinals"]["start"]
        self.numbers = range(first, first + self.set["spec"]["replicas"])

    def host(self, number):
        return f"{self.set['metadata']['name']}-{number}.{self.set['spec']['serviceName']}.agents.svc"

    def start(self, number):
        pod = self.set["spec"]["template"]["spec"]
        container, environment, files = pod["containers"][0], {}, {}
        assert container["image"] == f"mneme:{VERSION}"

        def expanded(text):
            return re.sub(r"\$\((\w+)\)", lambda match: environment[match[1]], text)

        for variable in container["env"]:
            source = variable.get("valueFrom", {})
            if "secretKeyRef" in source:
                value = self.secrets[source["secretKeyRef"]["name"]][source["secretKeyRef"]["key"]]
            elif "fieldRef" in source:
                assert source["fieldRef"]["fieldPath"] == "metadata.labels['apps.kubernetes.io/pod-index']"
                value = str(number)
            else:
                value = expanded(variable["value"])
            environment[variable["name"]] = value
        places = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
        for volume in (one for one in pod["volumes"] if "secret" in one):
            texts = self.secrets[volume["secret"]["secretName"]]
            for item in volume["secret"].get("items", [{"key": key, "path": key} for key in texts]):
                files[f"{places[volume['name']]}/{item['path']}"] = texts[item["key"]]
        node = self.pods[number] = Container(
            self.engine, self.image, f"{self.host(number)}.cluster.local",
            self.image[1]["Entrypoint"] + [expanded(word) for word in container["args"]], environment, files,
            search="agents.svc.cluster.local svc.cluster.local cluster.local")
        # A pod has to become ready by itself: the other founders may not be scheduled yet.
        node.wait_until_ready()
        assert status(node, container["startupProbe"]["httpGet"]["path"], port=9079) == 200

    def each_remembers(self):
        for number, pod in self.pods.items():
            eventually(lambda: remembers(pod, f"--endpoints={self.host(number)}:9077"))

    def found(self):
        for number in self.numbers:
            self.start(number)
        store(self.pods[1])
        self.each_remembers()

    def stop(self):
        for pod in self.pods.values():
            pod.stop()


def try_chart(engine, image):
    release = Release(engine, image, "mneme")
    release.found()
    passed("chart: three pods found a cluster")

    for number in reversed(release.numbers):
        release.pods[number].stop()
        release.start(number)
        release.each_remembers()
    release.pods[2].stop()
    release.pods[2].lose_volume()
    release.pods[1].execute("mneme", "cluster", "remove", "2")
    release.start(2)
    release.each_remembers()
    release.render("nodes=4")
    eventually(lambda: voters(release, 3))
    release.start(4)
    release.each_remembers()
    eventually(lambda: voters(release, 4))
    release.stop()
    passed("chart: pods restart one by one, one that lost its volume is replaced, and another is added")


def voters(release, count):
    members = release.pods[1].execute("mneme", "cluster", "members")
    assert len(re.findall(r"^\s*\d+\b.*\bvoter\b", members, re.MULTILINE)) == count, members


def try_chart_with_tls(engine, image):
    release = Release(engine, image, "closed", "tlsSecret=certificates")
    made = WORK / "certificates"
    hosts = ",".join(release.host(number) for number in release.numbers)
    run(image[0] / "rootfs/usr/bin/mneme", "certs", "create", f"--directory={made}", f"--nodes={hosts}")
    release.secrets["certificates"] = {"ca.crt": (made / "ca.crt").read_text()} | {
        f"node-{number}.{kind}": (made / f"node-{number}/tls.{kind}").read_text()
        for number in release.numbers for kind in ("crt", "key")}
    release.found()
    release.stop()
    passed("chart: the same with TLS")


def main():
    engine = Engine(WORK)
    image = engine.load(PACKAGES / f"mneme-image-{VERSION}.tar", f"mneme:{VERSION}")
    try:
        for trial in (try_image, try_compose, try_chart, try_chart_with_tls):
            trial(engine, image)
    except AssertionError:
        for log in sorted(WORK.glob("node*/log"), key=lambda path: path.stat().st_mtime)[-4:]:
            print(f"-- {log.parent.name}", *log.read_text().splitlines()[-12:], sep="\n", file=sys.stderr)
        raise
    print("all passed")


main()
