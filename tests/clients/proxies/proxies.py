"""nginx and HAProxy in front of a node, with the configurations of docs/operations/behind-a-proxy.md."""

import os
import re
import subprocess

from nodes import ROOT, eventually, free_ports, is_free

NAME = "db.example.com"
PAGE = (ROOT / "docs/operations/behind-a-proxy.md").read_text()

# What nginx needs around a site. It takes a backup from the node slowly, so that a test can stop the
# node meanwhile: it would hold a gigabyte for its client.
AROUND_NGINX = """\
daemon off;
pid {home}/nginx.pid;
error_log {home}/errors;
{user}
events {{}}
http {{
    access_log off;
    client_body_temp_path {home}/body;
    proxy_temp_path {home}/proxy;
    fastcgi_temp_path {home}/fastcgi;
    uwsgi_temp_path {home}/uwsgi;
    scgi_temp_path {home}/scgi;
    proxy_limit_rate {rate};
{site}
}}
"""
# All that a beginner writes: nginx speaks HTTP/1.0 to the node.
PLAIN_NGINX = "server { listen 80; location / { proxy_pass http://10.0.0.1:4001; } }"


def from_docs(language):
    """The page's blocks of code in a language."""
    return re.findall(rf"^```{language}\n(.*?)^```", PAGE, re.M | re.S)


SITE, BELOW_A_PATH = from_docs("nginx")
[HAPROXY] = from_docs("haproxy")


def site_below_a_path():
    """The site with the lines that the page gives for that."""
    changed, count = re.subn(r"    location / \{\n.*\n", lambda _: BELOW_A_PATH, SITE)
    assert count == 1
    return changed


class Proxy:
    """One of them on a port of its own, until stop(). `node` may be a list of three."""

    def __init__(self, home, command, config, node, path="/", name=NAME):
        self.port = free_ports(1)[0]
        self.path = path  # of what is / to the node
        nodes = node if isinstance(node, list) else [node] * 3
        config = config.replace(NAME, name)
        config = re.sub(r"10\.0\.0\.([123]):4001", lambda m: nodes[int(m[1]) - 1].address, config)
        config = re.sub(r"(listen |bind :)80\b", lambda m: f"{m[1]}{self.port}", config)
        file = home / "proxy.conf"
        file.write_text(config)
        with open(home / "output", "wb") as output:
            self.process = subprocess.Popen([*command, str(file)], stdout=output, stderr=output)
        try:
            eventually(lambda: self.process.poll() is not None or not is_free(self.port))
            assert self.process.poll() is None, (home / "output").read_text()
        except BaseException:
            self.stop()
            raise

    def stop(self):
        self.process.terminate()
        self.process.wait(30)


def nginx(home, node, site=None, rate="0", **options):
    user = "user root;" if os.geteuid() == 0 else ""
    config = AROUND_NGINX.format(home=home, user=user, rate=rate, site=site or SITE)
    return Proxy(home, ["/usr/sbin/nginx", "-e", f"{home}/errors", "-c"], config, node, **options)


def plain_nginx(home, node, **options):
    return nginx(home, node, PLAIN_NGINX, **options)


def nginx_below_a_path(home, node, **options):
    return nginx(home, node, site_below_a_path(), path="/rqlite/", **options)


def haproxy(home, node, rate=None, **options):  # it takes no more than its client does
    return Proxy(home, ["/usr/sbin/haproxy", "-db", "-f"], HAPROXY, node, **options)


def retrying_haproxy(home, node, failing):
    """With the page's settings for retries. `failing` is the address of its first server."""
    settings = re.findall(r"`(.*?)`", re.search(r"add (`retry-on .*) to HAProxy's backend", PAGE)[1])
    config = HAPROXY.replace("10.0.0.1:4001", failing) + "".join(f"    {each}\n" for each in settings)
    return Proxy(home, ["/usr/sbin/haproxy", "-db", "-f"], "global\n    tune.bufsize 200000\n" + config, node)
