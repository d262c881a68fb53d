// Finds what was said in the messages of chat SDKs.
import { anyText, prose, text, time } from "./arguments.js";
import { InvalidRequest } from "./errors.js";
import type { Fields } from "./types.js";

// The node's rules for a text. A tool's result that breaks them is skipped. The node refuses other texts in turn.
const TEXT_BYTES_MAX = 65_536;
const CONTROL = /(?![\t\n]|\r\n)\p{Cc}/u;

// This is in the year 5138.
const SECONDS_MAX = 1e11;

// LangChain has the role as the message's type.
const ROLES = new Map([["human", "user"], ["ai", "assistant"], ["system", "system"], ["tool", "tool"]]);
const NOT_SPEECH = [
  /^((\w+[_-])?tool[_-](use|call|result|search)\w*|dynamic-tool|(tool-|mcp_|source-|data-).+)$/,
  /^(function|computer|\w+_search|code_interpreter|image_generation|(local_)?shell|apply_patch)_call/,
  /^((redacted[_-])?(thinking|reasoning)(_\w+)?|compaction|item_reference|step-start)$/,
];

function textsOf(part: any, name: string): string[] {
  if (NOT_SPEECH.some((pattern) => pattern.test(part?.type))) return [];
  if (part?.thought || part?.functionCall || part?.functionResponse) return [];
  return [anyText(part?.text ?? part?.refusal, `a memory holds only text, so the text of each part of ${name}`)];
}

function check(content: string, name: string): void {
  const code = CONTROL.exec(content)?.[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, "0");
  if (code) throw new InvalidRequest(`${name} contains the control character U+${code}`, 400);
  const isTooLong = Buffer.from(content).length > TEXT_BYTES_MAX;
  if (isTooLong) throw new InvalidRequest(`${name} exceeds ${TEXT_BYTES_MAX} bytes`, 400);
}

function contentOf(item: any, hasRole: boolean, name: string): string {
  if (typeof item === "string") return text(item, name);
  if (!hasRole && item?.type) return textsOf(item, name).join("");
  if (!hasRole || ["content", "parts", "tool_calls", "function_call"].every((field) => item[field] === undefined)) {
    throw new TypeError(`${name} must be a string, or a message with role and content`);
  }
  const parts = item.content === "" ? item.parts ?? "" : item.content ?? item.parts ?? item.refusal ?? "";
  if (!Array.isArray(parts)) return anyText(parts, `the content of ${name}`);
  return parts.flatMap((part) => textsOf(part, name)).join("\n");
}

/** Returns when a message was sent, if it says so. A number counts seconds or milliseconds since 1970. */
function timeOf(message: any, name: string): string | undefined {
  const sent = message.createdAt ?? message.created_at ?? message.timestamp ?? "";
  if (sent === "") return undefined;
  const date = typeof sent === "number" ? new Date(sent > SECONDS_MAX ? sent : 1000 * sent) : sent;
  return time(date, `the time of ${name}`);
}

/** Returns the content, the time and the metadata of an item of `rememberMany`, or undefined if it is to be skipped. */
export function readMessage(item: any, index: number): Fields | undefined {
  const name = `item ${index}`;
  const role = item?.role ?? ROLES.get(item?.getType?.() ?? item?.type);
  if (role === "system" || role === "developer") return undefined;
  // LangChain saves the fields of a message in `data`.
  const message = role && Object.keys(item).sort().join() === "data,type" ? item.data : item;
  const isTool = role === "tool" || role === "function";
  try {
    const content = contentOf(message, role !== undefined, name);
    if (!content.trim()) return undefined;
    if (isTool) check(content.trim(), name);
    const speaker = message.name?.trim?.() ? prose(message.name, "name") : message.name || undefined;
    const metadata = role === undefined ? undefined : { role: text(role, "role"), name: speaker };
    return { content: prose(content, name), metadata, time: timeOf(message, name) };
  } catch (error) {
    if (!isTool) throw error;
    process.emitWarning(`skipped a tool's result: ${(error as Error).message}`, "MnemeWarning");
    return undefined;
  }
}
