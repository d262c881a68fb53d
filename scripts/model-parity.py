#!/usr/bin/env python3
"""Writes what the rerankers and the embedders other than the default are compared with: the outputs of PyTorch and
`transformers`, and the ids of `sentencepiece`.

    pip install --target /tmp/reference torch 'transformers<5' sentencepiece
    PYTHONPATH=/tmp/reference scripts/model-parity.py [FOLDER]

The models come from huggingface.co, or from FOLDER/NAME, which then needs their config.json and tokenizer.json too.

Reads  Tests/EmbeddingTests/Fixtures/sentences.json
Writes Tests/EmbeddingTests/Fixtures/models.jsonl (per text: the model, and a logit, or ids and perhaps a vector)"""
import base64
import json
import os
import sys

import sentencepiece
import torch
import transformers

FIXTURES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "Tests", "EmbeddingTests", "Fixtures")
TOKENS_MAX = 256
QUESTIONS = ["When do we deploy?", "what pet does Zoë have", "db1:8080 timeout"]
TEXTS = [
    "Deploy day We deploy on Tuesdays, after the stand-up.", "Zoë adopted a grey cat last spring.",
    "Connections to db1:8080 time out after 30 s.", "Lentil soup needs cumin.", "?", "The deploy failed again. " * 70,
]
LANGUAGES = [
    "Wir veröffentlichen dienstags.", "Мы выкатываем по вторникам", "我们每周二部署。", "火曜日にデプロイします",
    "우리는 화요일에 배포합니다", "ننشر يوم الثلاثاء", "हम मंगलवार को तैनात करते हैं", "เราติดตั้งทุกวันอังคาร",
    "  de\u0301ploye\u0301\u00a0le\tmardi\r\n\ufeff ﬁn ﾃﾞﾌﾟ ① 𓀀𓀁 <s>",
]


def place(repository):
    return os.path.join(sys.argv[1], repository.split("/")[1]) if len(sys.argv) > 1 else repository


def tokenizer(repository):
    return transformers.BertTokenizerFast.from_pretrained(place(repository))


def logits(repository, tokens, more_texts=()):
    model = transformers.AutoModelForSequenceClassification.from_pretrained(place(repository))
    for question in QUESTIONS:
        for text in [*TEXTS, *more_texts] if question == QUESTIONS[0] else TEXTS[:-1]:
            inputs = tokens(question, text, truncation="only_second", max_length=TOKENS_MAX, return_tensors="pt")
            logit = round(model(**inputs).logits.item(), 4)
            yield {"model": repository, "question": question, "text": text, "logit": logit}


def vectors(repository, texts, ids_of):
    model = transformers.AutoModel.from_pretrained(place(repository))
    for text in texts:
        mean = model(torch.tensor([ids_of(text)])).last_hidden_state[0].mean(0)
        packed = (mean / mean.norm()).numpy().astype("<f2").tobytes()
        yield {"model": repository, "text": text, "ids": ids_of(text), "vector": base64.b64encode(packed).decode()}


def rows():
    repository = "cross-encoder/ms-marco-MiniLM-L6-v2"
    yield from logits(repository, tokenizer(repository))
    repository = "cross-encoder/mmarco-mMiniLMv2-L12-H384-v1"
    yield from logits(repository, transformers.AutoTokenizer.from_pretrained(place(repository)), LANGUAGES[:-1])
    for repository, texts in [
        ("sentence-transformers/all-MiniLM-L12-v2", TEXTS[:3]),
        ("intfloat/e5-small-v2", ["query: " + QUESTIONS[0], "passage: " + TEXTS[0], "passage: " + TEXTS[1]]),
    ]:
        yield from vectors(repository, texts, tokenizer(repository).encode)
    repository = "sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2"
    path = transformers.utils.cached_file(place(repository), "sentencepiece.bpe.model")
    pieces = sentencepiece.SentencePieceProcessor(model_file=path)

    def ids_of(text):
        """XLM-RoBERTa has the unknown piece at 3, and every other one higher than the file has."""
        return [0, *(piece + 1 if piece else 3 for piece in pieces.encode(text)[: TOKENS_MAX - 2]), 2]

    published = transformers.PreTrainedTokenizerFast(
        tokenizer_file=transformers.utils.cached_file(place(repository), "tokenizer.json"))
    assert all(published.encode(text) == ids_of(text) for text in LANGUAGES[:-1]), "the two tokenisers differ"
    yield from vectors(repository, LANGUAGES[:4], ids_of)
    yield from vectors("sentence-transformers/paraphrase-multilingual-mpnet-base-v2", LANGUAGES[:4] + TEXTS[-1:], ids_of)
    with open(os.path.join(FIXTURES, "sentences.json"), encoding="utf-8") as file:
        sentences = [text for text in json.load(file) if len(text) < 200 and not text.isascii()]
    for text in LANGUAGES[4:] + TEXTS + ["", " "] + sentences:
        yield {"model": repository, "text": text, "ids": ids_of(text)}


with torch.no_grad(), open(os.path.join(FIXTURES, "models.jsonl"), "w", encoding="ascii") as output:
    for row in rows():
        output.write(json.dumps(row, separators=(",", ":")) + "\n")
