"""LibreOffice opens a CSV file that the console has saved."""

import subprocess
from xml.etree import ElementTree

from nodes import a_node
from browser import Chromium  # nodes has put its folder on the path

TABLE = "{urn:oasis:names:tc:opendocument:xmlns:table:1.0}"
OFFICE = "{urn:oasis:names:tc:opendocument:xmlns:office:1.0}"


def test_text_and_numbers_arrive_and_no_formula(tmp_path):
    with a_node() as node:
        browser = Chromium(tmp_path)
        try:
            browser.open(f"http://{node.address}/console/#query")
            browser.run("document.getElementById('sql').value = arguments[0]",
                        """SELECT 'Győr, "Süd"' AS "é", '=1+1' AS f, -5 AS i, -2.5 AS r""")
            browser.click("Run")
            browser.click("Save as CSV")
            (tmp_path / "result.csv").write_bytes(browser.downloaded("result.csv"))
        finally:
            browser.stop()
    # Without a window, it does not look at the byte-order mark. The filter names commas, quotes and UTF-8.
    subprocess.run(["soffice", f"-env:UserInstallation=file://{tmp_path}/office", "--headless",
                    "--infilter=CSV:44,34,76",
                    "--convert-to", "fods", "result.csv"], cwd=tmp_path, check=True, capture_output=True)
    cells = list(ElementTree.parse(tmp_path / "result.fods").iter(TABLE + "table-cell"))
    assert not any(cell.get(TABLE + "formula") for cell in cells)
    assert [(cell.get(OFFICE + "value-type"), "".join(cell.itertext()).strip()) for cell in cells] == [
        *[("string", name) for name in "éfir"],
        ("string", 'Győr, "Süd"'), ("string", "'=1+1"), ("float", "-5"), ("float", "-2.5")]
