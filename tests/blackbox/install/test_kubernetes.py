"""The container's entrypoint, with the command lines of docs/operations/kubernetes.md and of rqlite's
Helm chart."""

import json
import os
import re
import shutil

import pytest

from guards import basic, user
from members import INSERT, TABLE, Member, Nodes, ids
from node import ROOT, RQLITED, eventually, free_ports, launch

ENTRYPOINT = ROOT / "packaging/image/docker-entrypoint.sh"
SERVICE = "db-headless.test"
PAGE = (ROOT / "docs/operations/kubernetes.md").read_text()


class Pod(Member):
    """Its data directory is a volume, with a folder in it that is not the node's."""

    def __init__(self, home, number, ports, names):
        super().__init__(home)
        self.settle_at(f"127.0.58.{number}", *ports)
        self.name = f"db-{number - 1}"
        self.dns_name = f"{self.name}.{SERVICE}"
        self.raft_name = f"{self.dns_name}:{ports[1]}"
        self.names = names
        self.login = basic("_system", "pw")
        self.static_peers = None
        self.replicas = 1

    def arguments(self):
        users = self.home.parent / "users.json"
        return [f"-auth={users}", "-join-as=_system", "-disco-mode=dns-srv",
                f'-disco-config={{"name":"{SERVICE}","service":"raft"}}',
                f"-bootstrap-expect={self.replicas}", "-join-interval=1s", "-join-attempts=120",
                "-raft-shutdown-stepdown", "-fk=true"]

    def launch(self):
        (self.data / "lost+found").mkdir(parents=True, exist_ok=True)
        (self.data / "raft").mkdir(exist_ok=True)
        (self.data / "raft" / "peers.info").unlink(missing_ok=True)
        if self.static_peers:
            (self.data / "raft" / "peers.json").write_text(self.static_peers)
        self.program = ENTRYPOINT
        self.wrapper = [*self.names.wrapper(), "env", f"DATA_DIR={self.data}",
                        f"PATH={os.path.dirname(RQLITED)}:{os.environ['PATH']}",
                        "KUBERNETES_SERVICE_HOST=10.0.0.1", "START_DELAY=0",
                        f"NODE_ID={self.name}", f"HTTP_ADDR={self.address}",
                        f"HTTP_ADV_ADDR={self.dns_name}:{self.port}",
                        f"RAFT_ADDR={self.raft_address}", f"RAFT_ADV_ADDR={self.raft_name}"]
        super().launch()


class Chart:
    def __init__(self, home, names):
        self.home, self.names = home, names
        self.ports = free_ports(2)
        self.pods = Nodes()
        (home / "users.json").write_text(json.dumps([user("_system", "all")]))

    def scale(self, replicas):
        """As `helm upgrade` does: the pods that run go on with what they were started with."""
        while len(self.pods) < replicas:
            number = len(self.pods) + 1
            self.pods.append(Pod(self.home / f"pod{number}", number, self.ports, self.names))
        self.names.serve(*(f"--srv-host=_raft._tcp.{SERVICE},{pod.dns_name},{self.ports[1]}"
                           for pod in self.pods),
                         *(f"--address=/{pod.dns_name}/{pod.host}" for pod in self.pods))
        for pod in self.pods:
            pod.replicas = replicas
        launch([pod for pod in self.pods if pod not in self.pods.living()])
        self.wait_until_ready()

    def wait_until_ready(self):
        for pod in self.pods:
            eventually(pod.is_ready, within=60)

    def members(self):
        nodes = self.pods[0].client.send("GET", "/nodes", headers=self.pods[0].login).json
        return ids(nodes)

    def must(self, pod, *statements):
        reply = pod.client.send("POST", "/db/execute", list(statements), pod.login)
        assert reply.status == 200 and "error" not in reply.text, reply.text

    def rows(self, pod):
        reply = pod.client.send("GET", "/db/query?level=linearizable&q=SELECT%20count(*)%20FROM%20t",
                                headers=pod.login)
        return reply.json["results"][0]["values"][0][0]


@pytest.fixture
def chart(home, names):
    chart = Chart(home, names)
    yield chart
    for pod in chart.pods:
        pod.kill()
        print(pod.whole_log())


def test_helm_release_scales_up_and_recovers_from_lost_majority(chart):
    chart.scale(1)
    chart.must(chart.pods[0], TABLE, [INSERT, 1])
    for replicas in (3, 5):
        chart.scale(replicas)
        assert chart.members() == [f"db-{number}" for number in range(replicas)]
    chart.must(chart.pods[4], [INSERT, 2])
    # The volumes of four are gone, and useStaticPeers gives all pods the same file.
    for pod in chart.pods:
        pod.kill()
    for pod in chart.pods[:4]:
        shutil.rmtree(pod.data)
    peers = json.dumps([{"id": pod.name, "address": pod.raft_name, "non_voter": False}
                        for pod in chart.pods])
    for pod in chart.pods:
        pod.static_peers = peers
    launch(chart.pods)
    chart.wait_until_ready()
    assert [chart.rows(pod) for pod in chart.pods] == [2] * 5
    eventually(lambda: len(chart.members()) == 5)
    # A pod that is started again gets the file once more.
    chart.pods[4].restart()
    chart.must(chart.pods[4], [INSERT, 3])
    # And without it.
    for pod in chart.pods:
        pod.static_peers = None
        assert pod.stop() == 0
    launch(chart.pods)
    chart.wait_until_ready()
    assert [chart.rows(pod) for pod in chart.pods] == [3] * 5


def test_manifest_of_the_manual_bootstraps_grows_and_replaces_a_lost_volume(chart, monkeypatch):
    arguments = [each.replace("db-headless.default.svc.cluster.local", SERVICE)
                 for each in re.findall(r"^ +- (-.*)", PAGE, re.M)]
    monkeypatch.setattr(Pod, "arguments", lambda pod: arguments)
    chart.scale(int(re.search(r"replicas: (\d+)", PAGE)[1]))
    chart.must(chart.pods[0], TABLE, [INSERT, 1])
    chart.scale(4)
    lost = chart.pods[1]
    lost.kill()
    shutil.rmtree(lost.data)
    lost.launch()
    chart.wait_until_ready()
    assert [chart.rows(pod) for pod in chart.pods] == [1] * 4
    assert chart.members() == ["db-0", "db-1", "db-2", "db-3"]
