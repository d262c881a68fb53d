// The product of 8-bit inputs and 8-bit weights, written once. tensor_kernels.c includes this file once per instruction
// set, after kernel_body.h, with SUFFIX, FLOATS (the suffix of the variant whose vector types it borrows),
// ATTRIBUTES, LANES, TILE_VECTORS, TILE_ROWS, LEVEL_MIN and DOT or NARROW_COUNT set. A header for no one else.
//
// A few of a transformer's activations are many times as large as the rest, and would leave the rest a handful of
// levels. So rows of inputs and of weights are first rotated in the same way, which keeps their products and spreads
// every outlier over MNEME_ROTATION_WIDTH numbers.
//
// Each row of the input is then rounded to 256 levels between its own least and greatest value, so that no row depends
// on another:  input = origin + step * level,  weight = scale * integer,  and therefore
//
//     sum of input * weight = scale * (step * sum of level * integer + origin * sum of integer).
//
// DOT(sums, levels, weights) adds to each 32-bit lane the four products of the bytes in that lane, exactly. A level is
// LEVEL_MIN to LEVEL_MIN + 255: x86 multiplies unsigned bytes with signed ones, ARM signed with signed.
//
// AVX2 and AVX-512BW have no such instruction and leave DOT unset. They add NARROW_COUNT products in 16 bits before they
// widen their sum; `weight_unit` sees to it that they fit. COARSER, if set, is the variant's field of that name.

#ifndef NARROW_COUNT
#define NARROW_COUNT 1
#endif
#ifndef COARSER
#define COARSER NULL
#endif

#define JOIN_NAMES(name, suffix) name##_##suffix
#define JOIN(name, suffix) JOIN_NAMES(name, suffix)
#define VARIANT(name) JOIN(name, SUFFIX)
#define BORROWED(name) JOIN(name, FLOATS)
#define INLINED static inline __attribute__((always_inline)) ATTRIBUTES
#define TILE_WIDTH (TILE_VECTORS * LANES)

#define vec BORROWED(vec)
#define ints BORROWED(ints)
#define loose_ints VARIANT(loose_ints)
#define loose_bytes VARIANT(loose_bytes)

typedef int loose_ints __attribute__((ext_vector_type(LANES), aligned(4), may_alias));
typedef uint8_t loose_bytes __attribute__((ext_vector_type(LANES), aligned(1), may_alias));

#define FOUR_LANES(of, first, bit) of(first, bit), of(first + 1, bit), of(first + 2, bit), of(first + 3, bit)
#if LANES == 4
#define ALL_LANES(of, bit) FOUR_LANES(of, 0, bit)
#elif LANES == 8
#define ALL_LANES(of, bit) FOUR_LANES(of, 0, bit), FOUR_LANES(of, 4, bit)
#else
#define ALL_LANES(of, bit)                                                                                             \
    FOUR_LANES(of, 0, bit), FOUR_LANES(of, 4, bit), FOUR_LANES(of, 8, bit), FOUR_LANES(of, 12, bit)
#endif
#define PARTNER(lane, bit) ((lane) ^ (bit))
#define SIGN(lane, bit) ((lane) & (bit) ? -1.0f : 1.0f)
// Of two lanes whose numbers differ in `bit`, the lower gets their sum and the higher their difference.
#define BUTTERFLY(value, bit)                                                                                          \
    (value * (vec){ALL_LANES(SIGN, bit)} + __builtin_shufflevector(value, value, ALL_LANES(PARTNER, bit)))

// A fast Hadamard transform of each block: first within each vector, then between the vectors.
static __attribute__((noinline)) ATTRIBUTES void VARIANT(rotate)(const float *row, size_t count, float *output) {
    enum { vectors = MNEME_ROTATION_WIDTH / LANES };
    for (size_t first = 0; first < count; first += MNEME_ROTATION_WIDTH) {
        vec block[vectors];
#pragma clang loop unroll(full)
        for (int part = 0; part < vectors; part++) {
            vec value = BORROWED(load)(row + first + part * LANES) * BORROWED(load)(rotation_signs + part * LANES);
            value = BUTTERFLY(value, 1);
            value = BUTTERFLY(value, 2);
#if LANES > 4
            value = BUTTERFLY(value, 4);
#endif
#if LANES > 8
            value = BUTTERFLY(value, 8);
#endif
            block[part] = value;
        }
#pragma clang loop unroll(full)
        for (int bit = 1; bit < vectors; bit *= 2)
#pragma clang loop unroll(full)
            for (int part = 0; part < vectors; part++) {
                if (part & bit) continue;
                vec lower = block[part], higher = block[part + bit];
                block[part] = lower + higher;
                block[part + bit] = lower - higher;
            }
#pragma clang loop unroll(full)
        for (int part = 0; part < vectors; part++) BORROWED(store)(output + first + part * LANES, block[part]);
    }
}

// x * Phi(x) within 3e-5, far less than the rounding that follows, and without a division or an exponential: up to 6,
// Phi(-|x|) is the sixteenth power of a polynomial that was fitted for the least error of the whole product.
INLINED vec VARIANT(rough_gelu)(vec x) {
    vec size = __builtin_elementwise_abs(x);
    size = size < 6.0f ? size : (vec)6.0f;
    vec tail = size * 0.000366399607f + -0.000569176987f;
    tail = tail * size + -0.0186717437f;
    tail = tail * size + -0.0473719993f;
    tail = tail * size + 0.957549606f;
    tail *= tail;
    tail *= tail;
    tail *= tail;
    tail *= tail;
    return (x < 0.0f ? (vec)0.0f : x) - size * tail;
}

INLINED row_range VARIANT(round_row)(const float *input, size_t count, uint8_t *levels) {
    float row[MNEME_INPUTS_MAX] __attribute__((aligned(64)));
    VARIANT(rotate)(input, count, row);
    vec lows = BORROWED(load)(row), highs = lows;
    for (size_t index = 0; index < count; index += 2 * LANES) {
        vec one = BORROWED(load)(row + index), other = BORROWED(load)(row + index + LANES);
        vec lower = one < other ? one : other, higher = one > other ? one : other;
        lows = lower < lows ? lower : lows;
        highs = higher > highs ? higher : highs;
    }
    float low = __builtin_reduce_min(lows), high = __builtin_reduce_max(highs);
    // In a row of equal values every level is the lowest.
    float levels_per_unit = high - low > 1e-30f ? 255.0f / (high - low) : 0.0f;
    for (size_t index = 0; index < count; index += LANES) {
        // Adding 1.5 * 2^23 rounds to an integer and leaves it in the low bits.
        vec shifted = (BORROWED(load)(row + index) - low) * levels_per_unit + (12582912.0f + LEVEL_MIN);
        *(loose_bytes *)(levels + index) = __builtin_convertvector((ints)shifted, loose_bytes);
    }
    float step = (high - low) / 255.0f;
    return (row_range){.origin = low - LEVEL_MIN * step, .step = step};
}

#define STEPS ((NARROW_COUNT + 1) / 2)
#if LANES == 16
#define X86_VECTOR __m512i
#define X86(operation) _mm512_##operation
#else
#define X86_VECTOR __m256i
#define X86(operation) _mm256_##operation
#endif

// Adds the products of the next 4 * STEPS inputs to the sums of a tile. The weights of the next panel, `ahead` bytes
// further on, are fetched into the second-level cache meanwhile, which saves a tenth of the time.
INLINED void VARIANT(add_products)(const int rows, ints sums[TILE_ROWS][TILE_VECTORS], const uint8_t *levels,
                                   size_t inputs, const int8_t *weights, size_t ahead) {
#ifndef DOT
    X86_VECTOR narrow[TILE_ROWS][TILE_VECTORS];
#endif
#pragma clang loop unroll(full)
    for (int step = 0; step < STEPS; step++, levels += 4, weights += 4 * MNEME_PANEL_WIDTH) {
        ints right[TILE_VECTORS];
#pragma clang loop unroll(full)
        for (int part = 0; part < TILE_VECTORS; part++) {
            right[part] = *(const loose_ints *)(weights + 4 * part * LANES);
            if (part * LANES % 16 == 0) __builtin_prefetch(weights + ahead + 4 * part * LANES, 0, 2);
        }
#pragma clang loop unroll(full)
        for (int row = 0; row < rows; row++) {
            ints left = (ints) * (const four_levels *)(levels + (size_t)row * inputs);
#pragma clang loop unroll(full)
            for (int part = 0; part < TILE_VECTORS; part++) {
#ifdef DOT
                sums[row][part] = DOT(sums[row][part], left, right[part]);
#else
                X86_VECTOR pairs = X86(maddubs_epi16)((X86_VECTOR)left, (X86_VECTOR)right[part]);
                narrow[row][part] = step ? X86(add_epi16)(narrow[row][part], pairs) : pairs;
                // Keeps the sum in a register at this point. Otherwise the compiler reorders the additions, runs out of
                // registers, and the product takes a fifth longer.
                if (STEPS > 1) __asm__ volatile("" : "+v"(narrow[row][part]));
                if (step < STEPS - 1) continue;
                sums[row][part] += (ints)X86(madd_epi16)(narrow[row][part], X86(set1_epi16)(1));
#endif
            }
        }
    }
}

// `rows` is a constant wherever this is inlined, so that the sums stay in registers.
INLINED void VARIANT(integer_tile)(const int rows, const uint8_t *restrict levels, const row_range *restrict ranges,
                                   size_t inputs, const int8_t *restrict weights, size_t ahead,
                                   const panel_terms *restrict terms, int column, const float *restrict bias,
                                   float *restrict output, size_t outputs) {
    ints sums[TILE_ROWS][TILE_VECTORS];
#pragma clang loop unroll(full)
    for (int row = 0; row < rows; row++)
#pragma clang loop unroll(full)
        for (int part = 0; part < TILE_VECTORS; part++) sums[row][part] = (ints)0;
    weights += 4 * column;
#pragma clang loop unroll(disable)
    for (size_t input = 0; input < inputs; input += 4 * STEPS)
        VARIANT(add_products)(rows, sums, levels + input, inputs, weights + input * MNEME_PANEL_WIDTH, ahead);
#pragma clang loop unroll(full)
    for (int row = 0; row < rows; row++)
#pragma clang loop unroll(full)
        for (int part = 0; part < TILE_VECTORS; part++) {
            int place = column + part * LANES;
            vec sum = __builtin_convertvector(sums[row][part], vec) * ranges[row].step
                      + BORROWED(load)(terms->totals + place) * ranges[row].origin;
            BORROWED(store)(output + (size_t)row * outputs + place,
                            sum * BORROWED(load)(terms->scales + place) + BORROWED(load)(bias + place));
        }
}

INLINED void VARIANT(integer_panel)(size_t rows, const uint8_t *levels, const row_range *ranges, size_t inputs,
                                    const panel_terms *terms, size_t ahead, const float *bias, float *output,
                                    size_t outputs) {
    const int8_t *weights = (const int8_t *)(terms + 1);
    for (int column = 0; column < MNEME_PANEL_WIDTH; column += TILE_WIDTH) {
        switch (rows) {
#define ROWS_CASE(count)                                                                                               \
    case count:                                                                                                        \
        VARIANT(integer_tile)(count, levels, ranges, inputs, weights, ahead, terms, column, bias, output, outputs);    \
        break;
            ROWS_CASE(1)
            ROWS_CASE(2)
            ROWS_CASE(3)
            ROWS_CASE(4)
#if TILE_ROWS > 4
            ROWS_CASE(5)
            ROWS_CASE(6)
#endif
#if TILE_ROWS > 6
            ROWS_CASE(7)
            ROWS_CASE(8)
#endif
#undef ROWS_CASE
        }
    }
}

static __attribute__((noinline)) ATTRIBUTES void VARIANT(integer_linear)(const float *input, size_t rows, size_t inputs,
                                                                         const void *packed, const float *bias,
                                                                         size_t outputs, size_t start, size_t end,
                                                                         mneme_activation activation, void *scratch,
                                                                         float *output) {
    row_range *ranges = scratch;
    uint8_t *levels = (uint8_t *)(ranges + rows);
    for (size_t row = 0; row < rows; row++)
        ranges[row] = VARIANT(round_row)(input + row * inputs, inputs, levels + row * inputs);
    for (size_t column = start; column < end; column += MNEME_PANEL_WIDTH) {
        const panel_terms *terms = (const panel_terms *)((const char *)packed + mneme_rounded_byte_count(column, inputs));
        size_t ahead = column + MNEME_PANEL_WIDTH < end ? mneme_rounded_byte_count(MNEME_PANEL_WIDTH, inputs) : 0;
        for (size_t first = 0, count; first < rows; first += count) {
            count = block_height(rows - first, TILE_ROWS);
            float *target = output + first * outputs + column;
            VARIANT(integer_panel)(count, levels + first * inputs, ranges + first, inputs, terms, ahead, bias + column,
                                   target, outputs);
            if (activation != MNEME_ACTIVATION_GELU) continue;
            for (size_t row = 0; row < count; row++)
                for (int lane = 0; lane < MNEME_PANEL_WIDTH; lane += LANES) {
                    float *place = target + row * outputs + lane;
                    BORROWED(store)(place, VARIANT(rough_gelu)(BORROWED(load)(place)));
                }
        }
    }
}

static const mneme_integer_kernels VARIANT(integer_kernels) = {
    .name = VARIANT_NAME,
    .floats = &BORROWED(kernels),
    .narrow_count = NARROW_COUNT,
    .coarser = COARSER,
    .linear = VARIANT(integer_linear),
    .rotate = VARIANT(rotate),
};

#undef vec
#undef ints
#undef loose_ints
#undef loose_bytes
#undef TILE_WIDTH
#undef INLINED
#undef BORROWED
#undef VARIANT
#undef JOIN
#undef JOIN_NAMES
#undef SUFFIX
#undef FLOATS
#undef VARIANT_NAME
#undef ATTRIBUTES
#undef LANES
#undef TILE_VECTORS
#undef TILE_ROWS
#undef STEPS
#undef X86_VECTOR
#undef X86
#undef FOUR_LANES
#undef ALL_LANES
#undef PARTNER
#undef SIGN
#undef BUTTERFLY
#undef NARROW_COUNT
#undef COARSER
#undef LEVEL_MIN
#undef DOT
