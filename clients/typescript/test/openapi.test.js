// Compares the declared types with docs/openapi.json: the name, type and presence of each field.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "./nodes.js";

const ts = createRequire(import.meta.url)("typescript");
const file = join(ROOT, "clients/typescript/src/types.ts");
const program = ts.createProgram([file], { strict: true, lib: ["lib.es5.d.ts"], types: [] });
const checker = program.getTypeChecker();
const declared = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)));
const { paths, components } = JSON.parse(readFileSync(join(ROOT, "docs/openapi.json"), "utf8"));
const { schemas } = components;

const resolved = (item) => item?.$ref?.split("/").slice(2).reduce((parent, name) => parent[name], components) ?? item;
const content = (message) => resolved(message?.content["application/json"].schema);
const response = (method, path) => content(paths[`/api/${path}`][method].responses[200]);
const members = (type) => (type.isUnion() ? type.types : [type]);

function request(method, path) {
  const { parameters = [], requestBody } = paths[`/api/${path}`][method];
  const named = Object.fromEntries(parameters.map(resolved).map(({ name, schema }) => [name, schema]));
  return { properties: { ...named, ...content(requestBody)?.properties } };
}

// Each type's schema, and the fields that travel in a header or that the client derives.
const RESULTS = {
  Memory: [schemas.Memory, "version"],
  ScoredMemory: [schemas.ScoredMemory, "version"],
  Stored: [schemas.StoreReceipt, "version"],
  MemoryVersion: [schemas.MemoryVersion],
  Remembered: [schemas.Remembered],
  History: [response("get", "v2/memories/{id}/history")],
  Erasure: [schemas.Erasure],
  StoredRecord: [schemas.Record, "value"],
  StepResult: [schemas.RecordStepResult],
  Space: [response("post", "v2/spaces").properties.spaces.items],
  LeaseStatus: [schemas.LeaseStatus],
};
const OPTIONS = {
  RememberOptions: [request("post", "v2/remember")],
  StoreOptions: [schemas.NewMemory, "ifVersion", "ifAbsent", "patch"],
  UpdateOptions: [schemas.MemoryChange, "ifVersion"],
  CorrectOptions: [schemas.Correction],
  RecallOptions: [request("post", "v1/recall"), "timeZone"],
  ContextOptions: [request("post", "v2/context"), "timeZone"],
  ListOptions: [request("get", "v1/memories"), "tag", "filter"],
  Step: [schemas.RecordStep],
  Get: [schemas.RecordRead],
  Find: [schemas.RecordRead],
  SpacesOptions: [request("post", "v2/spaces")],
  WatchOptions: [request("get", "v2/watch")],
  LeaseOptions: [request("post", "v2/leases/{name}")],
};

/** Returns whether a type is the form in which the client has the values of a schema. */
function fits(type, reference, isResult) {
  const schema = resolved(reference.anyOf?.[0] ?? reference);
  const [kind] = [schema.type].flat();
  if (!kind) return true;
  const choices = members(checker.getNonNullableType(type));
  if (schema.enum) {
    const isComplete = !isResult || choices.length === schema.enum.length;
    return isComplete && choices.every(({ value }) => schema.enum.includes(value));
  }
  const { StringLike, NumberLike, BooleanLike } = ts.TypeFlags;
  const flags = { string: StringLike, integer: NumberLike, number: NumberLike, boolean: BooleanLike };
  return choices.some((choice) => {
    if (schema.format === "date-time") return choice.symbol?.name === "Date";
    if (kind !== "array") return choice.flags & (flags[kind] ?? ts.TypeFlags.Object);
    return choice.getNumberIndexType() && fits(choice.getNumberIndexType(), schema.items, isResult);
  });
}

for (const [name, [schema, ...derived]] of Object.entries({ ...RESULTS, ...OPTIONS })) {
  test(`${name} agrees with the OpenAPI document`, () => {
    const type = checker.getDeclaredTypeOfSymbol(declared.find((symbol) => symbol.name === name));
    const properties = members(type).flatMap((member) => member.getProperties());
    assert.ok(properties.length > 0);
    for (const property of properties) {
      if ([...derived, "signal", "idempotencyKey"].includes(property.name)) continue;
      const field = property.name.replace(/[A-Z]/g, "_$&").toLowerCase();
      const described = schema.properties[field];
      assert.ok(described, `${field} is not in the document`);
      const [declaration] = property.declarations;
      const kinds = [described.type].flat();
      const agrees = /(version|token)$/.test(field)
        ? declaration.type.getText() === "Version" && kinds.includes("integer")
        : fits(checker.getTypeAtLocation(declaration), described, name in RESULTS);
      assert.ok(agrees, `${field} has another type`);
      const mayBeAbsent = !schema.required?.includes(field) || kinds.includes("null");
      if (name in RESULTS) assert.equal(Boolean(declaration.questionToken), mayBeAbsent, `is ${field} optional?`);
    }
  });
}
