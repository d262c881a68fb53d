"""The texts of the mixed workload, and an OpenAI-compatible endpoint that embeds them at almost no cost.

Every meaning has two words. A text's vector is the weighted sum of the vectors of its words, and the two words of a
meaning have similar vectors. So a query can match a memory by words, by meaning or by both.
Run as a program, this file serves the endpoint on the port in its argument.
"""

import asyncio
import base64
import itertools
import json
import random
import sys
from typing import Any

import numpy  # type: ignore[import-not-found, unused-ignore]
import uvloop  # type: ignore[import-not-found, unused-ignore]

DIMENSIONS = 384
MEANINGS = 8192
CONTENT_WORDS = 36
QUESTION_WORDS = 6
SYLLABLES = [consonant + vowel for consonant in "bdfgklmnprtvz" for vowel in "aiou"]
# Words 2n and 2n + 1 have the same meaning. No English suffix rule changes any of them.
WORDS = random.Random(0).sample(["".join(parts) for parts in itertools.product(SYLLABLES, repeat=3)], 2 * MEANINGS)
# A second spelling of each word, which ends in two consonants and so takes the regular English endings unchanged.
STEMS = ["".join(parts) for parts in itertools.product(SYLLABLES, SYLLABLES, "ft lk mp nd rk rn sk".split())]
FORMS = [[stem + ending for ending in ("", "s", "ed", "ing")] for stem in random.Random(0).sample(STEMS, len(WORDS))]
NUMBERS = {form: number for number, word in enumerate(WORDS) for form in (word, *FORMS[number])}
# Zipf's law, without the ten most frequent ranks, which in a real language are stop words.
FREQUENCIES = list(itertools.accumulate(1 / (rank + 10) for rank in range(MEANINGS)))


def random_words(chance: random.Random, count: int) -> list[str]:
    meanings = chance.choices(range(MEANINGS), cum_weights=FREQUENCIES, k=count)
    return [WORDS[2 * meaning + chance.getrandbits(1)] for meaning in meanings]


def content(chance: random.Random) -> str:
    return " ".join(random_words(chance, CONTENT_WORDS))


def question(chance: random.Random, answer: str) -> str:
    """Returns four words of `answer`, each replaced by its synonym half of the time, and two unrelated words."""
    words = [WORDS[NUMBERS[word] ^ chance.getrandbits(1)] for word in chance.sample(answer.split(), 4)]
    return " ".join(words + random_words(chance, QUESTION_WORDS - len(words)))


def inflected(chance: random.Random, text: str) -> str:
    """Replaces each word by one of its forms, which all have the same vector."""
    return " ".join(chance.choice(FORMS[NUMBERS[word]]) for word in text.split())


class Model:
    def __init__(self) -> None:
        generator = numpy.random.default_rng(0)
        meanings = generator.standard_normal((MEANINGS, DIMENSIONS)).repeat(2, axis=0)
        vectors = meanings + 0.5 * generator.standard_normal(meanings.shape)
        # As in a trained model, frequent words count less.
        weights = numpy.log(numpy.arange(len(WORDS)) / 2 + 3)
        self.vectors = (vectors * weights[:, None]).astype("<f4")

    def embed(self, text: str) -> Any:
        vector = self.vectors[[NUMBERS[word] for word in text.split() if word in NUMBERS] or [0]].sum(axis=0)
        return vector / numpy.sqrt(vector @ vector)

    def answer(self, request: dict[str, Any]) -> bytes:
        texts = [request["input"]] if isinstance(request["input"], str) else request["input"]
        is_base64 = request.get("encoding_format") == "base64"
        vectors = [
            base64.b64encode(vector).decode() if is_base64 else vector.tolist() for vector in map(self.embed, texts)
        ]
        data = [{"object": "embedding", "index": index, "embedding": vector} for index, vector in enumerate(vectors)]
        return json.dumps({"object": "list", "model": request["model"], "data": data}).encode()


async def read_message(reader: asyncio.StreamReader) -> tuple[bytes, bytes]:
    """Returns the head and the body of an HTTP message that states its length."""
    head = await reader.readuntil(b"\r\n\r\n")
    length = head.lower().partition(b"content-length:")[2].partition(b"\r")[0]
    return head, await reader.readexactly(int(length))


async def serve(port: int) -> None:
    model = Model()

    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while True:
                body = model.answer(json.loads((await read_message(reader))[1]))
                writer.write(
                    b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%b"
                    % (len(body), body)
                )
        except (asyncio.IncompleteReadError, ConnectionError):
            writer.close()

    server = await asyncio.start_server(respond, "127.0.0.1", port)
    print("ready", flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    uvloop.run(serve(int(sys.argv[1])))
