// Finds the words in which two texts differ.

/** The table of common subsequences has one cell for each pair of words. Beyond this, the whole middle counts as changed. */
const cellsMax = 4_000_000;

const words = (text) => text.match(/\s+|[\p{L}\p{N}\p{M}]+|[^]/gu) ?? [];

/** Sets `isChanged` to false for the pieces of a longest common subsequence. */
function keepCommon(left, right) {
  const width = right.length + 1;
  if ((left.length + 1) * width > cellsMax) return;
  const lengths = new Uint16Array((left.length + 1) * width);
  for (let row = left.length - 1; row >= 0; row--) {
    for (let column = right.length - 1; column >= 0; column--) {
      const cell = row * width + column;
      lengths[cell] = left[row].text === right[column].text
        ? lengths[cell + width + 1] + 1 : Math.max(lengths[cell + width], lengths[cell + 1]);
    }
  }
  for (let row = 0, column = 0; row < left.length && column < right.length;) {
    const cell = row * width + column;
    if (left[row].text === right[column].text) left[row++].isChanged = right[column++].isChanged = false;
    else if (lengths[cell + width] >= lengths[cell + 1]) row++;
    else column++;
  }
}

function runs(pieces) {
  const joined = [];
  for (const piece of pieces) {
    if (joined.at(-1)?.isChanged === piece.isChanged) joined.at(-1).text += piece.text;
    else joined.push(piece);
  }
  return joined;
}

/** Returns each text as runs of `{text, isChanged}`. The unchanged runs of both make the same text. */
export function difference(leftText, rightText) {
  const [left, right] = [leftText, rightText].map((whole) => words(whole).map((text) => ({ text, isChanged: true })));
  let [start, leftEnd, rightEnd] = [0, left.length, right.length];
  for (; start < leftEnd && start < rightEnd && left[start].text === right[start].text; start++) {
    left[start].isChanged = right[start].isChanged = false;
  }
  while (leftEnd > start && rightEnd > start && left[leftEnd - 1].text === right[rightEnd - 1].text) {
    left[--leftEnd].isChanged = right[--rightEnd].isChanged = false;
  }
  keepCommon(left.slice(start, leftEnd), right.slice(start, rightEnd));
  return [runs(left), runs(right)];
}
