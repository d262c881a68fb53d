// A project outside the checkout, in which the tarball of `npm pack` is installed.
import { execFileSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { newDirectory, ROOT } from "./nodes.js";

export const project = newDirectory();
export const run = (program, ...words) => execFileSync(program, words, { cwd: project, encoding: "utf8" });
const npm = (...words) => run("npm", ...words, "--offline", "--no-audit", "--no-update-notifier", "--loglevel=warn");

// Packing rebuilds dist, which the quick tests may be using.
const copy = newDirectory();
for (const path of ["LICENSE", "clients/typescript"]) cpSync(join(ROOT, path), join(copy, path), { recursive: true });
writeFileSync(join(project, "package.json"), '{"type": "module"}');
npm("pack", join(copy, "clients/typescript"));
npm("install", `./${readdirSync(project).find((name) => name.endsWith(".tgz"))}`);
export const { connect, stop } = await import(join(project, "node_modules/mnemedb/dist/index.js"));

for (const [name, page] of [["readme.ts", "README.md"], ["guide.ts", "docs/guide/typescript.md"]]) {
  const examples = readFileSync(join(ROOT, page), "utf8").match(/(?<=```ts\n).*?(?=```)/gs);
  writeFileSync(join(project, name), examples.join(""));
}
run("tsc", "--strict", "--target", "es2022", "--module", "node16", "readme.ts", "guide.ts");
