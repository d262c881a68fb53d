"""Writes the OpenAPI document as Markdown, so that the site's search finds its routes and fields."""

from collections.abc import Iterable, Iterator
from typing import Any

Node = dict[str, Any]


def table(head: list[str], rows: Iterable[list[str]]) -> str:
    lines = ["| " + " | ".join(row) + " |" for row in [head, ["---"] * len(head), *rows]]
    return "\n".join(lines) if len(lines) > 2 else ""


def type_of(schema: Node) -> str:
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        return f"[{name}](schemas.md#{name.lower()})"
    if "anyOf" in schema:
        return " or ".join(map(type_of, schema["anyOf"]))
    if "enum" in schema:
        return ", ".join(f"`{value}`" for value in schema["enum"])
    if "items" in schema:
        return f"array of {type_of(schema['items'])}"
    if isinstance(values := schema.get("additionalProperties"), dict):
        return f"object of {type_of(values)}"
    kind = schema.get("type", "any")
    text = kind if isinstance(kind, str) else " or ".join(kind)
    if "maximum" in schema:
        return f"{text}, {schema.get('minimum', 'up')} to {schema['maximum']}"
    return "time" if schema.get("format") == "date-time" else text


def fields(schema: Node, path: str = "") -> Iterator[list[str]]:
    """Yields a row for each field, and for those of the unnamed objects in it."""
    for choice in schema.get("anyOf", []):
        yield from fields(choice, path)
    if "items" in schema:
        yield from fields(schema["items"], path + "[]")
    if isinstance(values := schema.get("additionalProperties"), dict):
        yield from fields(values, path + ".*")
    for name, field in schema.get("properties", {}).items():
        full = f"{path}.{name}".lstrip(".")
        required = " (required)" * (name in schema.get("required", []))
        yield [f"`{full}`", type_of(field) + required, field.get("description", "")]
        yield from fields(field, full)


def field_table(schema: Node) -> str:
    return table(["field", "type", "description"], fields(schema))


def resolved(node: Node, document: Node) -> Node:
    if "$ref" not in node:
        return node
    *_, kind, name = node["$ref"].split("/")
    return dict(document["components"][kind][name])


def message(label: str, body: Node) -> Iterator[str]:
    schemas = {media: content.get("schema", {}) for media, content in body.get("content", {}).items()}
    kinds = [type_of(schema) if media == "application/json" else f"`{media}`" for media, schema in schemas.items()]
    headers = ", ".join(f"`{name}`" for name in body.get("headers", {}))
    sentences = [body.get("description"), kinds and "Body: " + " or ".join(kinds), headers and f"Headers: {headers}"]
    yield f"**{label}.** " + " ".join(f"{sentence}".rstrip(".") + "." for sentence in sentences if sentence)
    yield from map(field_table, schemas.values())


def route(name: str, operation: Node, document: Node) -> Iterator[str]:
    yield f"## `{name}`"
    roles = " or ".join(f"`{role}`" for role in operation["x-mneme-roles"])
    yield operation["summary"].rstrip(".") + "." + (roles and f" [Role](../reference/permissions.md#roles): {roles}.")
    yield operation.get("description", "")
    rows = []
    for reference in operation.get("parameters", []):
        parameter = resolved(reference, document)
        kind = type_of(parameter["schema"]) + " (required)" * parameter.get("required", False)
        description = parameter.get("description", parameter["schema"].get("description", ""))
        rows.append([f"`{parameter['name']}`", parameter["in"], kind, description])
    yield table(["parameter", "in", "type", "description"], rows)
    if "requestBody" in operation:
        yield from message("Request", operation["requestBody"])
    for status, response in operation["responses"].items():
        if status != "default":
            yield from message(f"Response {status}", resolved(response, document))


def pages(document: Node) -> dict[str, str]:
    """Returns the text of each page by its file name, in the order of the navigation."""
    tags = [tag["name"] for tag in document["tags"]]
    blocks = {"index": ["# HTTP API", document["info"]["description"]]}
    blocks["index"] += message("Errors", document["components"]["responses"]["Failure"])
    for tag in tags:
        blocks[tag] = [f"# {tag.capitalize()}"]
    index = []
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            name = f"{method.upper()} {path}"
            tag = operation["tags"][0]
            blocks[tag] += route(name, operation, document)
            anchor = "".join(letter for letter in f"{method}-{path.lower()}" if letter.isalnum() or letter in "-_")
            index.append([f"[`{name}`]({tag}.md#{anchor})", operation["summary"]])
    blocks["index"].append(table(["route", "purpose"], index))
    blocks["schemas"] = ["# Schemas"]
    for name, schema in document["components"]["schemas"].items():
        blocks["schemas"] += [f"## {name}", schema.get("description", ""), field_table(schema) or type_of(schema)]
    return {f"{name}.md": "\n\n".join(parts) for name, parts in blocks.items()}
