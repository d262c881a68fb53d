// Finds what was said in the messages of chat SDKs.
import { anyText, prose, text } from "./arguments.js";
import { InvalidRequest } from "./errors.js";
import type { Fields } from "./types.js";

// The node's rules for a text. A tool's result that breaks them is skipped. The node refuses other texts in turn.
const TEXT_BYTES_MAX = 65_536;
const CONTROL = /(?![\t\n]|\r\n)\p{Cc}/u;

// A smaller number is a position in a recording. A larger one counts milliseconds.
const SECONDS_MIN = 1e8;
const SECONDS_MAX = 1e11;
const CLOCK_SKEW_MS_MAX = 60_000;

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

/** Returns a date, RFC 3339, or seconds or milliseconds since 1970 for a request, and nothing for anything else. */
function pastTime(sent: any): string | undefined {
  let milliseconds = NaN;
  if (/^\d+(\.\d*)?$/.test(sent)) {
    if (sent >= SECONDS_MIN) milliseconds = sent * (sent > SECONDS_MAX ? 1 : 1000);
  } else if (sent?.getTime || /^\d{4}-/.test(sent)) {
    milliseconds = new Date(sent).getTime();
  }
  return milliseconds < Date.now() + CLOCK_SKEW_MS_MAX ? new Date(milliseconds).toISOString() : undefined;
}

/** Returns the content, the time and the metadata of an item of `rememberMany`, or undefined if it is to be skipped. */
function readMessage(item: any, index: number): Fields | undefined {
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
    const sent = message.createdAt ?? message.created_at ?? message.timestamp ?? "";
    return { content: prose(content, name), metadata, time: pastTime(sent), hasTime: sent !== "" };
  } catch (error) {
    if (!isTool) throw error;
    process.emitWarning(`skipped a tool's result: ${(error as Error).message}`, "MnemeWarning");
    return undefined;
  }
}

/** Returns a message for each item of `rememberMany`, or undefined for one that is to be skipped. */
export function readMessages(items: unknown[]): (Fields | undefined)[] {
  const messages = items.map(readMessage);
  const seen = new Set<string>();
  for (const [index, message] of messages.entries()) {
    if (!message?.metadata) continue;
    // A second "no" answers another question, so it must be another memory.
    const words = message.content.trim().toLowerCase().replace(/[.!]{1,9}$/, "");
    const identity = JSON.stringify([words, message.metadata, message.time]);
    if (seen.has(identity)) message.metadata.message = index;
    seen.add(identity);
  }
  const undated = [...messages.keys()].filter((index) => messages[index]?.hasTime && !messages[index]?.time);
  if (undated.length > 0) {
    const warning = `the time of item ${undated[0]} is not a past date, so ${undated.length} items are dated now`;
    process.emitWarning(warning, "MnemeWarning");
  }
  return messages;
}
