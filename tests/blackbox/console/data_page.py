"""The console's Data page, as a user works with it."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from urllib.parse import urlencode

from browser import Browser
from node import eventually


def link(table: str, **parameters: str) -> str:
    return "data?" + urlencode({"table": table, **parameters})


def labelled(label: str) -> str:
    return f"[aria-label={json.dumps(label)}]"


class DataPage:
    """Rows and columns count from 1. Column 0 has the controls of a row."""

    def __init__(self, browser: Browser) -> None:
        self.browser = browser
        self.settle()

    def settle(self) -> None:
        """Waits until the page shows what its URL names."""
        eventually(lambda: self.browser.run("""
            const data = document.getElementById("data");
            const wanted = new URLSearchParams(location.hash.split("?")[1]).toString();
            const shown = new URLSearchParams(document.querySelector("nav a").hash.split("?")[1]).toString();
            return data.ariaBusy === "false" && (!wanted || wanted === shown);"""), every=0.02)

    def click(self, text: str) -> None:
        self.browser.click(text)
        self.settle()

    def show(self, table: str, **parameters: str) -> None:
        self.browser.run("location.hash = arguments[0]", link(table, **parameters))
        self.settle()

    def column(self, number: int) -> list[str]:
        return list(self.browser.texts(f"#data-grid td:nth-child({number + 1})"))

    def press(self, row: int, column: int, *keys: str) -> None:
        self.browser.run("document.querySelector('#data-grid tbody').rows[arguments[0] - 1]"
                         ".cells[arguments[1]].focus()", row, column)
        self.browser.press(*keys)

    def edit(self, row: int, column: int, text: str) -> None:
        self.press(row, column, "Enter")
        self.browser.write(text)
        self.browser.press("Enter")

    def delete(self, row: int) -> None:
        self.press(row, 1, "Delete")
        eventually(lambda: self.browser.texts(f"#data-grid tr.delete:nth-child({row})"))

    def choose(self, label: str, option: str) -> None:
        self.browser.run("""
            const select = document.querySelector(arguments[0]);
            select.selectedIndex = [...select.options].findIndex((each) => each.text === arguments[1]);
            select.dispatchEvent(new Event("change"));""", "select" + labelled(label), option)

    def fill(self, name: str, text: str) -> None:
        """Replaces the text of a field in the row's form."""
        field = "#data-form textarea" + labelled(name)
        eventually(lambda: self.browser.texts(field))
        self.browser.run("const field = document.querySelector(arguments[0]); field.focus(); field.select()",
                         field)
        self.browser.write(text)

    def filter(self, name: str, operator: str, text: str = "") -> None:
        self.choose("Column", name)
        self.choose("Comparison", operator)
        self.browser.run("document.querySelector('#data-filters input').value = ''")
        if text:
            self.browser.type("#data-filters input", text)
        chips = len(self.browser.texts(".chip"))
        self.browser.click("Filter")
        eventually(lambda: len(self.browser.texts(".chip")) > chips or self.trouble(), every=0.02)
        self.settle()

    def trouble(self) -> str:
        return str(self.browser.text("#data-trouble").strip())

    def review(self) -> None:
        self.browser.click("Review and save")
        eventually(lambda: "stored" in self.browser.text("#data-review"))
        assert "Dry run" in self.browser.text("#data-review"), self.browser.text("#data-review")

    def save(self) -> None:
        self.review()
        self.browser.click("Save")
        self.browser.wait_for("Saved", "#data-bar")
        self.settle()

    @contextmanager
    def saving(self) -> Iterator[None]:
        """Reviews and saves. The block runs after the last dry run, and before the write is sent."""
        self.review()
        self.browser.run("""
            const send = window.fetch;
            window.fetch = async (url, options) => {
              if (url.includes("/db/request")) {
                window.fetch = send;
                await new Promise((resolve) => { window.releaseWrite = resolve; });
              }
              return send(url, options);
            };""")
        self.browser.click("Save")
        eventually(lambda: self.browser.run("return 'releaseWrite' in window"), every=0.02)
        yield
        self.browser.run("releaseWrite(); delete window.releaseWrite")

    def undo(self) -> None:
        self.browser.click("Undo")
        self.browser.wait_for("is undone", "#data-bar")
        self.settle()
