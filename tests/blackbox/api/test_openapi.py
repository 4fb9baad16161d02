"""docs/reference/openapi.yaml has the routes of the program. scripts/check-openapi checks its responses.

The file is read by its indentation, so that the tests need no YAML library.
"""

import re

from guards import routes_of_the_program
from node import ROOT

DESCRIPTION = (ROOT / "docs/reference/openapi.yaml").read_text()


def blocks(text, indent):
    """The keys with this indentation, each with the lines under it."""
    return dict(re.findall(rf"^ {{{indent}}}(\S+):(.*\n(?:(?: {{{indent + 1}}}.*)?\n)*)", text, re.M))


def operations():
    """Triples of method, path and the operation's lines."""
    return [(method.upper(), path, operation)
            for path, item in blocks(blocks(DESCRIPTION, 0)["paths"], 2).items()
            for method, operation in blocks(item, 4).items() if method != "parameters"]


def route_of(method, path):
    route = next((each for each in routes_of_the_program() if each.serves(method, path)), None)
    assert route, f"the server has no route {method} {path}"
    return route


def test_description_has_each_method_of_each_route():
    described = {(method, route.path, route.is_prefix)
                 for method, path, _ in operations() for route in [route_of(method, path)]}
    # A route for any method is described as GET. OpenAPI cannot express the empty path.
    assert described == {(method, route.path, route.is_prefix) for route in routes_of_the_program()
                         for method in route.methods or ["GET"] if route.path}


def test_operations_name_permissions_of_their_routes():
    for method, path, operation in operations():
        described = re.findall(r"[\w-]+", blocks(operation, 6)["x-permissions"])
        assert described == route_of(method, path).needed, (method, path)


def parameters_of(operation):
    shared = blocks(blocks(blocks(DESCRIPTION, 0)["components"], 2)["parameters"], 4)
    referenced = re.findall(r"#/components/parameters/(\w+)", operation)
    text = operation + "".join(shared[name] for name in referenced)
    return set(re.findall(r"name: (\w+)\n +in: query", text))


def test_operations_have_the_parameters_of_their_routes():
    # Several routes may serve one operation, as for queued and plain writes, and one route several.
    routes = routes_of_the_program()
    described = {index: set() for index in range(len(routes))}
    for method, path, operation in operations():
        first = route_of(method, path)
        serving = [index for index, route in enumerate(routes)
                   if route.path == first.path and route.serves(method, path + "?at=1")]
        taken = {name for index in serving for name in routes[index].parameters}
        assert parameters_of(operation) <= taken, (method, path)
        for index in serving:
            described[index] |= parameters_of(operation)
    for index, route in enumerate(routes):
        assert route.parameters <= described[index], route


def test_components_and_references_match():
    defined = {(kind, name) for kind, section in blocks(blocks(DESCRIPTION, 0)["components"], 2).items()
               for name in blocks(section, 4) if kind != "securitySchemes"}
    assert set(re.findall(r'"#/components/(\w+)/(\w+)"', DESCRIPTION)) == defined
