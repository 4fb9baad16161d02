"""The console in Chromium, with a login: over TLS, and through the proxies of the manual."""

import contextlib
from urllib.parse import urlsplit

import pytest

from nodes import HOST, a_locked_node, a_locked_tls_node, eventually
from browser import Chromium  # nodes has put its folder on the path
from guards import basic
from proxies import haproxy, nginx, nginx_below_a_path


@pytest.mark.parametrize("make", [None, nginx, nginx_below_a_path, haproxy])
def test_login_live_chart_and_download(tmp_path, make):
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(a_locked_node() if make else a_locked_tls_node())
        console = urlsplit(f"https://{node.address}/console/")
        if make:
            proxy = make(tmp_path, node, name=HOST)
            stack.callback(proxy.stop)
            console = urlsplit(f"http://{HOST}:{proxy.port}{proxy.path}console/")
        browser = Chromium(tmp_path, keeps_passwords=True)
        stack.callback(browser.stop)
        # The browser then has the password as if its user had entered it.
        browser.open(console._replace(netloc=f"mary:secret2@{console.netloc}").geturl())
        browser.open("about:blank")
        browser.open(console.geturl())
        browser.click("Create the sample table")
        browser.wait_for("connected", "#data .live")
        for celsius in (20, 21):
            node.client.send("POST", "/db/rows/readings", {"celsius": celsius}, basic("mary", "secret2"))
            eventually(lambda: browser.texts("#data .legend li:not(.when)") == [f"a\n{celsius}"])
        browser.click("Backup")
        browser.click("Save a backup")
        assert browser.downloaded("backup.sqlite3").startswith(b"SQLite format 3")
