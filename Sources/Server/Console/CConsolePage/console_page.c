// Puts the files of page/ into the executable. The compiler notes them as dependencies, so an edit is in the next build.
#include "console_page.h"

// `#embed` is C23, and Clang takes it in earlier dialects too.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const struct {
    const char *name;
    const unsigned char *text;
} files[] = {
    {"index.html", (const unsigned char[]){
#embed "page/index.html"
    , 0}},
    {"console.css", (const unsigned char[]){
#embed "page/console.css"
    , 0}},
    {"icon.svg", (const unsigned char[]){
#embed "page/icon.svg"
    , 0}},
    {"agents.js", (const unsigned char[]){
#embed "page/agents.js"
    , 0}},
    {"api.js", (const unsigned char[]){
#embed "page/api.js"
    , 0}},
    {"approvals.js", (const unsigned char[]){
#embed "page/approvals.js"
    , 0}},
    {"archive.js", (const unsigned char[]){
#embed "page/archive.js"
    , 0}},
    {"cluster.js", (const unsigned char[]){
#embed "page/cluster.js"
    , 0}},
    {"comparison.js", (const unsigned char[]){
#embed "page/comparison.js"
    , 0}},
    {"conflict.js", (const unsigned char[]){
#embed "page/conflict.js"
    , 0}},
    {"difference.js", (const unsigned char[]){
#embed "page/difference.js"
    , 0}},
    {"dom.js", (const unsigned char[]){
#embed "page/dom.js"
    , 0}},
    {"editor.js", (const unsigned char[]){
#embed "page/editor.js"
    , 0}},
    {"erasure.js", (const unsigned char[]){
#embed "page/erasure.js"
    , 0}},
    {"finder.js", (const unsigned char[]){
#embed "page/finder.js"
    , 0}},
    {"format.js", (const unsigned char[]){
#embed "page/format.js"
    , 0}},
    {"graph.js", (const unsigned char[]){
#embed "page/graph.js"
    , 0}},
    {"history.js", (const unsigned char[]){
#embed "page/history.js"
    , 0}},
    {"leases.js", (const unsigned char[]){
#embed "page/leases.js"
    , 0}},
    {"linking.js", (const unsigned char[]){
#embed "page/linking.js"
    , 0}},
    {"live.js", (const unsigned char[]){
#embed "page/live.js"
    , 0}},
    {"main.js", (const unsigned char[]){
#embed "page/main.js"
    , 0}},
    {"markdown.js", (const unsigned char[]){
#embed "page/markdown.js"
    , 0}},
    {"memories.js", (const unsigned char[]){
#embed "page/memories.js"
    , 0}},
    {"memory.js", (const unsigned char[]){
#embed "page/memory.js"
    , 0}},
    {"namespaces.js", (const unsigned char[]){
#embed "page/namespaces.js"
    , 0}},
    {"neighbourhood.js", (const unsigned char[]){
#embed "page/neighbourhood.js"
    , 0}},
    {"overview.js", (const unsigned char[]){
#embed "page/overview.js"
    , 0}},
    {"policy.js", (const unsigned char[]){
#embed "page/policy.js"
    , 0}},
    {"record.js", (const unsigned char[]){
#embed "page/record.js"
    , 0}},
    {"records.js", (const unsigned char[]){
#embed "page/records.js"
    , 0}},
    {"score.js", (const unsigned char[]){
#embed "page/score.js"
    , 0}},
    {"session.js", (const unsigned char[]){
#embed "page/session.js"
    , 0}},
    {"zoom.js", (const unsigned char[]){
#embed "page/zoom.js"
    , 0}},
};

static const size_t count = sizeof files / sizeof files[0];

const char *mneme_console_name(size_t place) { return place < count ? files[place].name : NULL; }

const unsigned char *mneme_console_text(size_t place) { return place < count ? files[place].text : NULL; }
