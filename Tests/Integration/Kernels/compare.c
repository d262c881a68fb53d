// Compares the kernels that this processor selects with the portable ones, and exits with 1 at the first difference.
// Prints the names of the kernels, and a checksum of the results that must be identical on every architecture.
#include "CChecksum.h"
#include "CTensorKernels.h"
#include "CVectorKernels.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Thirteen rows cover every tile height, and more than two tiles.
enum { ROWS = 13, OUTPUTS = 2 * MNEME_PANEL_WIDTH, CAPACITY = OUTPUTS * MNEME_INPUTS_MAX };

static float input[CAPACITY], weights[CAPACITY], packed[CAPACITY], scratch[CAPACITY];
static float actual[CAPACITY], expected[CAPACITY];
static uint32_t checksum;

static void require(int condition, const char *kernel, size_t size) {
    if (condition) return;
    fprintf(stderr, "kernels: %s differs from the portable result at size %zu\n", kernel, size);
    exit(1);
}

static void require_equal(const char *kernel, size_t size, const void *left, const void *right, size_t bytes) {
    require(memcmp(left, right, bytes) == 0, kernel, size);
    checksum = mneme_crc32c_portable(checksum, left, bytes);
}

// Compares `actual` with `expected`. The tolerance is a fraction of the largest expected magnitude.
static void require_close(const char *kernel, size_t count, float tolerance) {
    float largest = 0;
    for (size_t i = 0; i < count; i++) largest = fmaxf(largest, fabsf(expected[i]));
    for (size_t i = 0; i < count; i++) {
        require(fabsf(actual[i] - expected[i]) <= tolerance * largest, kernel, count);
        // The next kernel must not pass by leaving this value in place.
        actual[i] = NAN;
    }
}

static void compare_checksums(void) {
    for (size_t offset = 0; offset < 8; offset++)
        for (size_t length = 0; length < 100; length++) {
            const char *data = (const char *)input + offset;
            uint32_t sums[] = {mneme_crc32c(checksum, data, length), mneme_crc32c_portable(checksum, data, length)};
            require_equal("crc32c", length, &sums[0], &sums[1], sizeof sums[0]);
        }
}

static void compare_vectors(size_t dimension, float scale) {
    static const uint32_t slots[ROWS] = {12, 0, 7, 7, 3, 1, 11, 2, 9, 4, 10, 6, 5};
    static uint8_t codes[CAPACITY];
    static int8_t queries[2][CAPACITY];
    const mneme_vector_kernels *pair[] = {mneme_vector_kernels_best(), mneme_vector_kernels_of(MNEME_KERNEL_PORTABLE)};
    int32_t sums[2], ranges[2][ROWS], records[2][ROWS];
    float dots[2];
    size_t stride = dimension + 4;
    mneme_quantize(input, scale, ROWS * stride, codes);
    for (int i = 0; i < 2; i++) {
        sums[i] = pair[i]->query_of_code(codes, dimension, queries[i]);
        pair[i]->score_range(codes, stride, ROWS, queries[i], sums[i], dimension, ranges[i]);
        pair[i]->score_records(codes, stride, slots, ROWS, queries[i], sums[i], dimension, records[i]);
        dots[i] = pair[i]->dot_floats(input, weights, dimension);
    }
    require_equal("query_of_code", dimension, queries[0], queries[1], dimension);
    require_equal("query_of_code", dimension, &sums[0], &sums[1], sizeof sums[0]);
    require_equal("score_range", dimension, ranges[0], ranges[1], sizeof ranges[0]);
    require_equal("score_records", dimension, records[0], records[1], sizeof records[0]);
    require_equal("dot_floats", dimension, &dots[0], &dots[1], sizeof dots[0]);
}

static void compare_linear(const mneme_kernels *portable, size_t rows, size_t inputs, mneme_activation activation) {
    mneme_pack_weights(weights, OUTPUTS, inputs, packed);
    portable->linear(input, rows, inputs, packed, weights, OUTPUTS, activation, expected);
    mneme_kernels_at(0)->linear(input, rows, inputs, packed, weights, OUTPUTS, activation, actual);
    require_close("linear", rows * OUTPUTS, 1e-5f);

    // The 8-bit product has no portable variant, so it is compared with floats, within its rounding error.
    const mneme_integer_kernels *integers = mneme_integer_kernels_at(0);
    if (!integers) return;
    mneme_round_weights(integers, weights, OUTPUTS, inputs, packed);
    integers->linear(input, rows, inputs, packed, weights, OUTPUTS, 0, OUTPUTS, activation, scratch, actual);
    require_close("8-bit linear", rows * OUTPUTS, 0.03f);
}

static void compare_layers(const mneme_kernels *portable, size_t tokens, size_t head_width) {
    const mneme_kernels *selected = mneme_kernels_at(0);
    size_t heads = 2, width = heads * head_width;
    portable->attention(input, tokens, 0, tokens, heads, head_width, scratch, expected);
    selected->attention(input, tokens, 0, tokens, heads, head_width, scratch, actual);
    require_close("attention", tokens * width, 1e-5f);
    portable->add_normalize(input, weights, tokens, width, weights, input, 1e-12f, expected);
    selected->add_normalize(input, weights, tokens, width, weights, input, 1e-12f, actual);
    require_close("add_normalize", tokens * width, 1e-5f);
    portable->mean_unit(input, tokens, width, expected);
    selected->mean_unit(input, tokens, width, actual);
    require_close("mean_unit", width, 1e-5f);
}

int main(void) {
    srand48(1);
    for (size_t i = 0; i < CAPACITY; i++) {
        input[i] = (float)mrand48() * 0x1p-31f;
        weights[i] = (float)mrand48() * 0x1p-31f;
    }
    compare_checksums();
    for (size_t dimension = 16; dimension <= 4096; dimension += 16) {
        compare_vectors(dimension, 127);
        // Every value is clamped to -127 or 127, which gives the largest sums.
        compare_vectors(dimension, 1e9f);
    }

    size_t last = 0;
    while (mneme_kernels_at(last + 1)) last++;
    const mneme_kernels *portable = mneme_kernels_at(last);
    for (size_t rows = 1; rows <= ROWS; rows++) {
        compare_linear(portable, rows, 384, MNEME_ACTIVATION_NONE);
        compare_linear(portable, rows, MNEME_ROTATION_WIDTH, MNEME_ACTIVATION_GELU);
    }
    compare_linear(portable, ROWS, MNEME_INPUTS_MAX, MNEME_ACTIVATION_NONE);
    for (size_t tokens = 1; tokens <= MNEME_PANEL_WIDTH + 1; tokens++) {
        compare_layers(portable, tokens, MNEME_PANEL_WIDTH);
        compare_layers(portable, tokens, MNEME_HEAD_WIDTH_MAX);
    }

    const mneme_integer_kernels *integers = mneme_integer_kernels_at(0);
    printf("vectors %s, floats %s, 8 bits %s, checksum %08x\n", mneme_vector_kernels_best()->name,
           mneme_kernels_at(0)->name, integers ? integers->name : "none", checksum);
    return 0;
}
