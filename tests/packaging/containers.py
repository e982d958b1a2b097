#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The image, the compose file and the Helm chart, without a container engine.

Each container is a real process with the rendered command and environment: in the image's files,
which are read-only, as its user, and with an address of its own. A shared /etc/hosts stands in for
DNS. scripts/test_packages builds the image and runs this.
"""

import argparse
import base64
import contextlib
import itertools
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

import network
import resp_client
import tally
import yaml
from tally import PATIENCE, ROOT, require, same, until

CHART = f"{ROOT}/packaging/helm/dyno"
PASSWORD = "long and secret"
WITH_PASSWORD = ["--set", f"auth.password={PASSWORD}"]
KEYS = [f"key:{number}" for number in range(200)]
ENTER = """set -e; root=$1 volume=$2 hosts=$3 user=$4; shift 4
mount --bind -o ro "$root" "$root"; mount -t proc proc "$root/proc"; mount --rbind /dev "$root/dev"
[ ! -d "$root/data" ] || mount --bind "$volume.data" "$root/data"
mount --bind "$volume" "$root/var/lib/dyno"; mount --bind "$hosts" "$root/etc/hosts"
mount -t tmpfs run "$root/run"; mkdir "$root/run/ring"
if [ -d "$volume/../secret" ]; then mount --bind -o ro "$volume/../secret" "$root/run/ring"; fi
exec chroot --userspec="$user" "$root" env -i -C /var/lib/dyno PATH=/usr/local/bin:/usr/bin "$@"
"""
POD_IPS = "the pod's addresses"  # Stands for them in an environment, until the pod has some.
NUMBERS = itertools.count(2)


def run(*words, **options):
    return subprocess.run(words, capture_output=True, text=True, check=False, **options)


def output(*words, **options):
    done = run(*words, **options)
    require(done.returncode == 0, f"{words}: {done.stdout}{done.stderr}")
    return done.stdout


def render(*arguments):
    text = output("helm", "template", "shop", CHART, *WITH_PASSWORD, *arguments)
    return [each for each in yaml.safe_load_all(text) if each]


def pods_of(manifests):
    """Name in DNS -> command, environment and user, as Kubernetes would make them."""
    secrets = {m["metadata"]["name"]: m["data"] for m in manifests if m["kind"] == "Secret"}

    def value(variable, pod):
        source = variable.get("valueFrom", {})
        if reference := source.get("secretKeyRef"):
            return base64.b64decode(secrets[reference["name"]][reference["key"]]).decode()
        if reference := source.get("fieldRef"):
            return {"metadata.name": pod, "status.podIPs": POD_IPS}[reference["fieldPath"]]
        return variable["value"]

    pods = {}
    for rack in (m for m in manifests if m["kind"] == "StatefulSet"):
        spec = rack["spec"]["template"]["spec"]
        (container,) = spec["containers"]
        for ordinal in range(rack["spec"]["replicas"]):
            pod = f"{rack['metadata']['name']}-{ordinal}"
            pods[f"{pod}.{rack['spec']['serviceName']}.default.svc"] = (
                container["command"],
                {variable["name"]: value(variable, pod) for variable in container["env"]},
                "{runAsUser}:{runAsGroup}".format(**spec["securityContext"]),
            )
    return pods


class Engine(contextlib.ExitStack):
    """Runs containers. A volume outlives its container, and an address does not."""

    def __init__(self, image):
        super().__init__()
        self.image = image
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="dyno-test-")))
        self.addresses, self.processes, self.entries = {}, {}, {}
        self.prefix = "10.79.0."

    def start(self, name, command, environment, user):
        number = next(NUMBERS)
        space = f"c{number}"
        self.addresses[name] = address = f"{self.prefix}{number}"
        inside = ["nsenter", f"--net=/run/netns/{space}"]
        output("ip", "netns", "add", space)
        output("ip", "link", "add", space, "type", "veth", "peer", "name", "eth0", "netns", space)
        output("ip", "link", "set", space, "master", "containers", "up")
        subnet = [address + "/64", "nodad"] if ":" in address else [address + "/24"]
        output(*inside, "ip", "address", "add", *subnet, "dev", "eth0")
        for device in "lo", "eth0":
            output(*inside, "ip", "link", "set", device, "up")
        hosts, volume = self.folder / "hosts", self.folder / name
        # What follows a pod's own name is that of its headless service.
        lines = [f"{at} {host} {host.partition('.')[2]}\n" for host, at in self.addresses.items()]
        hosts.write_text("".join(lines))
        (volume / "lost+found").mkdir(mode=0o700, parents=True, exist_ok=True)
        os.chown(volume, *map(int, user.split(":")))
        self.entries[name] = [*inside, "unshare", "--mount", "sh", "-c", ENTER, "enter"]
        self.entries[name] += [self.image.root, volume, hosts, user]
        for key, value in environment.items():
            self.entries[name].append(f"{key}={address if value == POD_IPS else value}")
        with open(self.folder / f"{name}.log", "w") as log:
            process = subprocess.Popen(self.entries[name] + command, stdout=log, stderr=log)
        self.processes[name] = self.enter_context(process)
        self.callback(process.kill)

    def stop(self, name):
        self.processes[name].terminate()
        same(self.processes[name].wait(PATIENCE), 0, self.log(name))
        output("ip", "link", "delete", "c" + self.addresses[name].removeprefix(self.prefix))

    def remove(self, name):
        self.stop(name)
        del self.processes[name], self.addresses[name]

    def follow(self, pods):
        """Runs these pods, and no others."""
        for name in set(self.processes) - set(pods):
            self.remove(name)
        for name in set(pods) - set(self.processes):
            self.start(name, *pods[name])
        self.await_healthy()

    def leave(self, names):
        for name in names:
            with self.client(name) as client:
                client.must("RING", "LEAVE")
        for name in names:
            until(lambda: not self.is_healthy(name), f"{name} has left")

    def log(self, name):
        return (self.folder / f"{name}.log").read_text()

    def is_healthy(self, name):
        require(self.processes[name].poll() is None, self.log(name))
        return run(*self.entries[name], *self.image.health_check).returncode == 0

    def await_healthy(self):
        for name in self.processes:
            until(lambda: self.is_healthy(name) or time.sleep(0.2), f"{name} is healthy")

    def client(self, name, password=PASSWORD, port=6379):
        client = resp_client.Client(port, host=self.addresses[name])
        if password:
            client.must("AUTH", password)
        return client

    def write(self, name, value):
        with self.client(name) as client:
            client.must("CLIENT", "CONSISTENCY", "WRITE", "dc_quorum")
            for key in KEYS:
                client.must("SET", key, value)

    def await_everywhere(self, value):
        for name in self.processes:
            with self.client(name) as client:
                until(lambda: set(client.must("MGET", *KEYS)) == {value}, f"{name} has {value}")


class Image:
    def __init__(self, root, description):
        config = json.loads(Path(description).read_text())["Docker"]["config"]
        self.root, self.user, self.command = root, config["User"], config["Entrypoint"]
        self.health_check = config["Healthcheck"]["Test"][1:]


def the_image_runs_a_node_that_keeps_its_data(engine):
    require(int(engine.image.user.partition(":")[0]) != 0, "the user is not root")
    engine.start("alone", engine.image.command, {}, engine.image.user)
    engine.await_healthy()
    with engine.client("alone", password="") as client:
        require("DENIED" in str(client.call("PING")), "others need a password")
    environment = {"DYNO_CLIENT_REQUIREPASS": PASSWORD}
    for words in ("SET", "kept", "1"), ("GET", "kept"):
        engine.stop("alone")
        engine.start("alone", engine.image.command, environment, engine.image.user)
        engine.await_healthy()
        with engine.client("alone") as client:
            reply = client.must(*words)
    same(reply, b"1")


def the_image_takes_over_the_volume_of_redis(engine):
    volume, mount_point = engine.folder / "redis.data", Path(engine.image.root) / "data"
    volume.mkdir(mode=0o755)
    (volume / "dump.rdb").write_bytes(b"REDIS0009\x00\x04kept\x011\xff" + bytes(8))
    os.chown(volume, 999, 999)
    mount_point.mkdir()
    engine.callback(mount_point.rmdir)
    command = [*engine.image.command, "redis-server", "--requirepass", PASSWORD]
    engine.start("redis", command, {}, engine.image.user)
    same(engine.processes["redis"].wait(PATIENCE), 1)
    require("--user 999:999" in engine.log("redis"), engine.log("redis"))
    engine.start("redis", command, {}, "999:999")
    engine.await_healthy()
    with engine.client("redis") as client:
        same(client.must("GET", "kept"), b"1")
    engine.stop("redis")
    require((volume / "db").is_dir(), "the data stays on that volume")


def the_compose_file_makes_a_ring(engine):
    words = ["docker-compose", "-f", f"{ROOT}/packaging/container/compose.yaml", "config"]
    require("expected the password" in run(*words).stderr, "a password is asked for")
    services = yaml.safe_load(output(*words, env={**os.environ, "PASSWORD": PASSWORD}))["services"]
    # tests/integration/ring/ring_balancer.py runs its configuration.
    same(sorted(services.pop("balancer")["depends_on"]), ["node1", "node2", "node3"])
    engine.start("secret", services.pop("secret")["entrypoint"], {}, engine.image.user)
    same(engine.processes.pop("secret").wait(PATIENCE), 0, engine.log("secret"))
    for name, service in services.items():
        engine.start(name, engine.image.command, service["environment"], engine.image.user)
    engine.await_healthy()
    engine.write("node1", "first")
    engine.await_everywhere(b"first")
    with engine.client("node1") as client:
        client.must("RING", "DRAIN")
    until(lambda: not engine.is_healthy("node1"), "a drained node is not healthy")


def the_chart_makes_a_ring_whose_pods_change_addresses(engine):
    manifests = render("--set", "replicas=2", "--set", r"settings.server\.threads=1")
    pods = pods_of(manifests)
    same(len(pods), 6)
    for name, pod in pods.items():
        engine.start(name, *pod)
    engine.await_healthy()
    first, *_, last = pods
    (waiter,) = (m["spec"]["template"]["spec"] for m in manifests if m["kind"] == "Deployment")
    all_are_ready = waiter["containers"][0]["readinessProbe"]["exec"]["command"]
    output(*engine.entries[first], *all_are_ready)
    container = manifests[-1]["spec"]["template"]["spec"]["containers"][0]
    ports = {port["name"]: port["containerPort"] for port in container["ports"]}
    for kind in "startupProbe", "livenessProbe", "readinessProbe":
        probe = container[kind]["httpGet"]
        address = f"http://{engine.addresses[first]}:{ports[probe['port']]}{probe['path']}"
        with urllib.request.urlopen(address) as page:
            same(page.status, 200)
    engine.write(first, "first")
    engine.await_everywhere(b"first")

    # One at a time, as after an upgrade; the last loses its volume. Then all at once.
    for name, pod in pods.items():
        engine.stop(name)
        if name == last:
            require(run(*engine.entries[first], *all_are_ready).returncode != 0, "one is missing")
            engine.write(first, "second")
            shutil.rmtree(engine.folder / name)
        engine.start(name, *pod)
        engine.await_healthy()
    engine.await_everywhere(b"second")
    for name in pods:
        engine.stop(name)
    for name, pod in pods.items():
        engine.start(name, *pod)
    engine.await_healthy()
    engine.await_everywhere(b"second")
    engine.write(last, "third")
    engine.await_everywhere(b"third")


def replicas_grow_and_shrink_the_ring(engine):
    def scale(replicas):
        values = f"replicas={replicas},settings.server\\.threads=1,auth.peerSecret=" + "s" * 16
        pods = pods_of(render("--set", values))
        engine.follow(pods)
        return pods

    def shares():
        with engine.client(first) as client:
            return re.findall(rb"owns ([\d.]+)%", client.must("RING", "STATUS"))

    founders = scale(1)
    first = next(iter(founders))
    engine.write(first, "first")
    grown = scale(2)
    same({name: grown[name] for name in founders}, founders, "the pods that run already")
    until(lambda: shares() == [b"50.0"] * 6, "each pod has half of its rack")
    engine.await_everywhere(b"first")

    engine.leave(set(grown) - set(founders))
    scale(1)
    until(lambda: shares() == [b"100.0"] * 3, "the first pods have all keys")
    engine.await_everywhere(b"first")

    # The volumes of the pods that have left are still there.
    engine.write(first, "second")
    scale(2)
    until(lambda: shares() == [b"50.0"] * 6, "each pod has half of its rack again")
    engine.await_everywhere(b"second")


def the_chart_works_with_only_ipv6_and_has_a_sentinel_port(engine):
    engine.prefix = "fd79::"
    manifests = render("--set", r"replicas=2,racks[0].name=a,racks[1].name=b")
    pods = pods_of(manifests)
    engine.follow(pods)
    first, *_, last = pods
    (waiter,) = (m["spec"]["template"]["spec"] for m in manifests if m["kind"] == "Deployment")
    output(*engine.entries[first], *waiter["containers"][0]["readinessProbe"]["exec"]["command"])
    engine.write(first, "first")
    engine.await_everywhere(b"first")
    with engine.client(last, port=26379) as sentinel:
        require(b"redis_mode:sentinel" in sentinel.must("INFO"), "it is a Sentinel")
        host, port = sentinel.must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
    require(host.decode() in pods and port == b"6379", (host, port))


def a_pod_refuses_another_layout(engine):
    def layout(datacenter):
        return pods_of(render("--set", f"racks[0].name=a,datacenter={datacenter}"))

    ((name, pod),) = layout("east").items()
    engine.start(name, *pod)
    engine.await_healthy()
    engine.stop(name)
    engine.start(name, *layout("west")[name])
    same(engine.processes[name].wait(PATIENCE), 2)
    require("datacenter=east racks=a, but the chart has" in engine.log(name), engine.log(name))


def open_ports(manifests):
    """Those of the clients' service, and those that the network policy opens to everybody."""
    service = next(m["spec"] for m in manifests if m["kind"] == "Service")
    policy = next(m["spec"] for m in manifests if m["kind"] == "NetworkPolicy")
    return tuple([port["port"] for port in of["ports"]] for of in (service, policy["ingress"][1]))


def the_chart_checks_its_values(_):
    output("helm", "lint", "--strict", CHART, *WITH_PASSWORD)
    for values, message in (
        ("auth.password=", "expected either auth.password or auth.existingSecret"),
        ("replicas=0", "replicas"),
        ("auth.peerSecret=short", "peerSecret"),
        ("replica=2", "replica"),
        ("service.ipFamilyPolicy=both", "PreferDualStack"),
        ("racks[0].name=a,racks[1].name=a", "got a twice"),
        (r"settings.ring\.tokens=5", "follows from the value replicas"),
        (r"settings.storage\.path=/data", "cannot be changed"),
    ):
        done = run("helm", "template", "shop", CHART, *WITH_PASSWORD, "--set", values)
        require(done.returncode != 0 and message in done.stderr, f"{values}: {done.stderr}")
    settings = {"client.maxclients": 2000000, "ring.redirect": False}
    settings["client.tls_listen"] = ["*:6380"]
    manifests = render("--set-json", "settings=" + json.dumps(settings))
    _, environment, _ = next(iter(pods_of(manifests).values()))
    names = "DYNO_CLIENT_MAXCLIENTS", "DYNO_RING_REDIRECT", "DYNO_CLIENT_TLS_LISTEN"
    same([environment[name] for name in names], ["2000000", "false", "*:6380"])
    apart = manifests[-1]["spec"]["template"]["spec"]["affinity"]["podAntiAffinity"]
    same(list(apart), ["requiredDuringSchedulingIgnoredDuringExecution"])
    same(open_ports(manifests), ([6379, 6380, 26379], [6379, 9121, 6380, 26379]))
    manifests = render("--set-json", 'settings={"sentinel.listen":[]}')
    same(open_ports(manifests), ([6379], [6379, 9121]))
    manifests = render("--set", "service.ipFamilyPolicy=PreferDualStack,service.ipFamilies={IPv6}")
    service = next(m["spec"] for m in manifests if m["kind"] == "Service")
    same((service["ipFamilyPolicy"], service["ipFamilies"]), ("PreferDualStack", ["IPv6"]))
    manifests = render("--set", "backup.existingClaim=shared")
    _, environment, _ = next(iter(pods_of(manifests).values()))
    pod = manifests[-1]["spec"]["template"]["spec"]
    same(pod["volumes"], [{"name": "backups", "persistentVolumeClaim": {"claimName": "shared"}}])
    mount = {"name": "backups", "mountPath": environment["DYNO_BACKUP_PATH"]}
    require(mount in pod["containers"][0]["volumeMounts"], "the claim is at backup.path")


def start_api_server(engine):
    """Returns the environment with which helm uses it. Nothing runs the pods."""
    programs = "etcd", "kube-apiserver", "kube-controller-manager", "kubectl"
    if not all(map(shutil.which, programs)):
        raise tally.Skip("needs " + ", ".join(programs))
    folder = engine.folder
    output("openssl", "genrsa", "-out", folder / "key", "2048")
    (folder / "tokens").write_text("test,test,1,system:masters\n")
    api_server = [
        "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--cert-dir={folder}",
        "--bind-address=10.79.0.1", "--advertise-address=10.79.0.1", "--authorization-mode=RBAC",
        f"--token-auth-file={folder}/tokens", "--service-account-issuer=test",
        f"--service-account-key-file={folder}/key", "--service-cluster-ip-range=10.80.0.0/24",
        f"--service-account-signing-key-file={folder}/key",
    ]
    for words in ["etcd", f"--data-dir={folder}/etcd"], api_server:
        process = engine.enter_context(subprocess.Popen(words, stderr=subprocess.DEVNULL))
        engine.callback(process.kill)
    cluster = {"server": "https://10.79.0.1:6443", "certificate-authority": "apiserver.crt"}
    config = {
        "clusters": [{"name": "test", "cluster": cluster}],
        "users": [{"name": "test", "user": {"token": "test"}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    (folder / "config").write_text(json.dumps(config))
    environment = {**os.environ, "KUBECONFIG": str(folder / "config"), "HOME": str(folder)}
    environment["HELM_MAX_HISTORY"] = "0"

    def await_answer(*what):
        words = ["kubectl", "get", *what]
        until(lambda: run(*words, env=environment).returncode == 0 or time.sleep(1), what)

    await_answer("--raw", "/readyz")
    controllers = "statefulset", "serviceaccount", "disruption", "deployment", "replicaset"
    words = ["kube-controller-manager", f"--kubeconfig={folder}/config", "--leader-elect=false"]
    words += ["--secure-port=0", "--controllers=" + ",".join(controllers)]
    process = engine.enter_context(subprocess.Popen(words, stderr=subprocess.DEVNULL))
    engine.callback(process.kill)
    await_answer("serviceaccount", "default")  # No pod is admitted without it.
    restricted = "pod-security.kubernetes.io/enforce=restricted"
    output("kubectl", "label", "namespace", "default", restricted, env=environment)
    return environment


class Cluster:
    """The pods of the API server, which become ready only when the test says so."""

    def __init__(self, environment):
        self.environment = environment

    def kubectl(self, *words):
        return output("kubectl", *words, env=self.environment)

    def pods(self, name="dyno"):
        label = "app.kubernetes.io/name=" + name
        return json.loads(self.kubectl("get", "pods", "-l", label, "-o", "json"))["items"]

    def images(self):
        return [pod["spec"]["containers"][0]["image"] for pod in self.pods()]

    def replicas(self):
        return self.kubectl("get", "statefulsets", "-o=jsonpath={.items[*].spec.replicas}")

    def helm(self, engine, *words):
        """Runs the pods of its hooks meanwhile. Returns its exit code, and what they have said."""
        said = ""
        words = ["helm", *words]
        with subprocess.Popen(words, env=self.environment, stdout=subprocess.DEVNULL) as helm:
            engine.callback(helm.kill)
            while helm.poll() is None:
                time.sleep(1)
                for pod in self.pods("dyno-guard"):
                    if pod["status"]["phase"] == "Pending":
                        said += self.run_to_its_end(engine, pod)
        return helm.returncode, said

    def run_to_its_end(self, engine, pod):
        name, (container,) = pod["metadata"]["name"], pod["spec"]["containers"]
        engine.start(name, container["command"] + container["args"], {}, engine.image.user)
        phase = "Failed" if engine.processes.pop(name).wait(PATIENCE) else "Succeeded"
        patch = json.dumps({"status": {"phase": phase}})
        self.kubectl("patch", "pod", name, "--subresource=status", "--patch", patch)
        return engine.log(name)

    def make_ready(self, kind="dyno"):
        """Returns how many were not."""
        ready = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        waiting = [pod for pod in self.pods(kind) if pod["status"]["phase"] == "Pending"]
        names = [pod["metadata"]["name"] for pod in waiting]
        for name in names:
            patch = json.dumps({"status": ready})
            self.kubectl("patch", "pod", name, "--subresource=status", "--patch", patch)
        return len(names)


def the_chart_installs_upgrades_and_grows(engine):
    environment = start_api_server(engine)
    cluster = Cluster(environment)
    upgrade = ["helm", "upgrade", "--install", "shop", CHART, *WITH_PASSWORD]
    output(*upgrade, "--set", "image.tag=first", env=environment)
    until(lambda: len(cluster.pods()) == 3, "the pods are admitted")
    cluster.make_ready()
    allowed = ["get", "pdb", "shop-dyno", "-o", "jsonpath={.status.disruptionsAllowed}"]
    until(lambda: cluster.kubectl(*allowed) == "1", "one pod may be evicted")

    secret = ["get", "secret", "shop-dyno-peers", "-o", "jsonpath={.data.secret}"]
    made = cluster.kubectl(*secret)
    notes = output(*upgrade, "--set", "antiAffinity=preferred,image.tag=next", env=environment)
    same(cluster.kubectl(*secret), made, "the secret of the nodes")
    same(cluster.images(), ["dyno:first"] * 3)
    loop = notes[notes.index("for pod in") :]
    with subprocess.Popen(["sh", "-c", loop], env=environment, stdout=subprocess.DEVNULL) as shell:
        while shell.poll() is None:
            time.sleep(1)
            require(cluster.make_ready() <= 1, "one pod restarts at a time")
    same(cluster.images(), ["dyno:next"] * 3)

    for values in "racks[0].name=a", "datacenter=other":
        done = run(*upgrade, "--set", values, env=environment)
        require(done.returncode != 0 and "cannot be changed" in done.stderr, done.stderr)
    growing = [*upgrade, "--set", "replicas=2", "--wait"]
    with subprocess.Popen(growing, env=environment, stdout=subprocess.DEVNULL) as helm:
        until(lambda: len(cluster.pods()) == 6, "the new pods are admitted")
        time.sleep(5)  # Helm looks every two seconds.
        require(helm.poll() is None, "--wait waits")
        cluster.make_ready()
        until(lambda: not cluster.make_ready("dyno-wait") and helm.poll() is not None, "it ends")
    same(helm.returncode, 0)
    output(*upgrade, "--set", "image.tag=third", env=environment)
    same(cluster.replicas(), "2 2 2")
    done = run(*upgrade, "--set", "replicas=1", env=environment)
    require(done.returncode != 0 and "RING LEAVE" in done.stderr, done.stderr)
    output("helm", "install", "other", CHART, *WITH_PASSWORD, "--set=replicas=2", env=environment)


def helm_removes_no_member_of_the_ring(engine):
    cluster = Cluster(start_api_server(engine))
    values = ["--set", r"settings.server\.threads=1,auth.peerSecret=" + "s" * 16]
    founders, grown = (pods_of(render(*values, f"--set=replicas={count}")) for count in (1, 2))
    upgrade = ["upgrade", "--install", "shop", CHART, *WITH_PASSWORD, *values]
    # It fails, since the API server never hears that a pod is ready.
    growth = [*upgrade, "--set=replicas=2", "--atomic", "--timeout=20s"]
    rollback = ["rollback", "shop", "1"]

    def is_refused(words, message):
        code, said = cluster.helm(engine, *words)
        same(cluster.replicas(), "2 2 2", words[0])
        require(code != 0 and message in said, said)

    same(cluster.helm(engine, *upgrade), (0, ""))
    engine.follow(founders)
    first = next(iter(founders))
    engine.write(first, "first")
    cluster.helm(engine, *growth)
    same(cluster.replicas(), "1 1 1", "pods that have not joined may go")

    engine.follow(grown)
    members = "members of the ring: shop-dyno-"
    is_refused(growth, members)
    # The manual's way out of the state in which a refused rollback leaves the release.
    history = json.loads(output("helm", "history", "shop", "-o=json", env=cluster.environment))
    with_two = ["rollback", "shop", str(history[-2]["revision"])]
    same(cluster.helm(engine, *with_two)[0], 0)
    is_refused([*upgrade, "--set=replicas=1"], members)
    is_refused(rollback, members)

    for name in grown:
        engine.stop(name)
    is_refused(rollback, "no rack's first pod is ready")
    same(cluster.helm(engine, *with_two)[0], 0, "a rollback of a ring that is down")
    for name, pod in grown.items():
        engine.start(name, *pod)
    engine.await_healthy()

    engine.leave(set(grown) - set(founders))
    for shrink in [*upgrade, "--set=replicas=1"], rollback:
        same(cluster.helm(engine, *with_two)[0], 0)
        same(cluster.helm(engine, *shrink), (0, ""))
        same(cluster.replicas(), "1 1 1")
    engine.follow(founders)
    engine.await_everywhere(b"first")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("root", help="the image's files")
    parser.add_argument("description", help="a file with the output of buildah inspect")
    parser.add_argument("--only", default="", help="a part of the names of the cases to run")
    options = parser.parse_args()
    if why := network.enter():
        sys.exit(f"containers: cannot make namespaces: {why}")
    socket.setdefaulttimeout(PATIENCE)
    # Else the bridge takes the address of one of its ports, which come and go.
    output("ip", "link", "add", "containers", "address", "02:00:00:00:00:01", "type", "bridge")
    output("ip", "address", "add", "10.79.0.1/24", "dev", "containers")
    output("ip", "address", "add", "fd79::1/64", "nodad", "dev", "containers")
    for device in "lo", "containers":
        output("ip", "link", "set", device, "up")
    count = tally.Tally("containers")
    for case in (
        the_chart_checks_its_values,
        the_image_runs_a_node_that_keeps_its_data,
        the_image_takes_over_the_volume_of_redis,
        the_compose_file_makes_a_ring,
        the_chart_makes_a_ring_whose_pods_change_addresses,
        replicas_grow_and_shrink_the_ring,
        the_chart_works_with_only_ipv6_and_has_a_sentinel_port,
        a_pod_refuses_another_layout,
        the_chart_installs_upgrades_and_grows,
        helm_removes_no_member_of_the_ring,
    ):
        if options.only in case.__name__:
            with Engine(Image(options.root, options.description)) as engine:
                count.run(case.__name__, case, engine)
    count.finish()


if __name__ == "__main__":
    main()
