// The arithmetic of a small transformer: matrix product with packed weights, attention, layer norm, pooling, in f32,
// and the product in 8-bit integers too.
// In C because only here can one binary hold a variant per instruction set. Nothing here allocates or keeps state, so
// every function may run on any number of threads as long as outputs and scratch are not shared.
#pragma once
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

/// Columns per panel of packed weights. The same for every variant.
#define MNEME_PANEL_WIDTH 32

/// An attention head is as wide as a panel, or this wide.
#define MNEME_HEAD_WIDTH_MAX 64

/// The product in integers rotates its inputs in blocks of so many.
#define MNEME_ROTATION_WIDTH 128

/// The most inputs that the product in integers takes.
#define MNEME_INPUTS_MAX 3072

/// What is done to a product after the bias was added.
typedef enum mneme_activation {
    MNEME_ACTIVATION_NONE = 0,
    /// x * Phi(x) with the exact normal distribution (not the tanh approximation), within 1e-6; in integers 3e-5.
    MNEME_ACTIVATION_GELU = 1,
} mneme_activation;

/// One implementation of every kernel. All variants read the same packed layout, and those with fused multiply-add
/// (all but the portable one) give the same bits.
typedef struct mneme_kernels {
    const char *_Nonnull name;

    /// output[rows][outputs] = activation(input[rows][inputs] * weights + bias). `outputs`: a multiple of the width.
    void (*_Nonnull linear)(const float *_Nonnull input, size_t rows, size_t inputs, const float *_Nonnull packed,
                            const float *_Nonnull bias, size_t outputs, mneme_activation activation,
                            float *_Nonnull output);

    /// Attention of `queries` tokens of one text, from `start` on, to all of its tokens. `joined` is
    /// [tokens][3][heads][head_width]: queries, keys, values; `output` is [queries][heads][head_width]. `scratch`
    /// holds mneme_attention_scratch_count(tokens) floats.
    void (*_Nonnull attention)(const float *_Nonnull joined, size_t tokens, size_t start, size_t queries, size_t heads,
                               size_t head_width, float *_Nonnull scratch, float *_Nonnull output);

    /// output = layer norm of (left + right), row by row. `output` may be `left` or `right`. `width`: a multiple of 16.
    void (*_Nonnull add_normalize)(const float *_Nonnull left, const float *_Nonnull right, size_t rows, size_t width,
                                   const float *_Nonnull gain, const float *_Nonnull shift, float epsilon,
                                   float *_Nonnull output);

    /// The mean of `rows` rows, divided by its length. Both denominators are floored (at 1e-9 and 1e-12).
    void (*_Nonnull mean_unit)(const float *_Nonnull input, size_t rows, size_t width, float *_Nonnull output);

    /// In place, for the tests: the GELU that `linear` applies, and the exponential that `attention` applies (x <= 0).
    void (*_Nonnull gelu)(float *_Nonnull values, size_t count);
    void (*_Nonnull exponential)(float *_Nonnull values, size_t count);
} mneme_kernels;

/// The variants this processor can run, fastest first; nil after the last one. Index 0 always exists.
const mneme_kernels *_Nullable mneme_kernels_at(size_t index);

/// Packs row-major weights [outputs][inputs] into panels: [outputs / panel width][inputs][panel width].
void mneme_pack_weights(const float *_Nonnull weights, size_t outputs, size_t inputs, float *_Nonnull packed);

/// How many floats of scratch an attention over `tokens` tokens needs.
size_t mneme_attention_scratch_count(size_t tokens);

/// One implementation of the product in 8-bit integers.
typedef struct mneme_integer_kernels {
    const char *_Nonnull name;

    /// The float kernels of the same instruction set.
    const mneme_kernels *_Nonnull floats;

    /// How many products it adds in 16 bits; 1 if it adds in 32 bits only. The more, the coarser its weights.
    int narrow_count;

    /// A variant for the same instruction set that is faster and has coarser weights, if there is one.
    const struct mneme_integer_kernels *_Nullable coarser;

    /// As the `linear` of floats, with every row of `input` rotated and rounded to 256 levels. `inputs`: a multiple of
    /// the rotation's width, at most MNEME_INPUTS_MAX. `packed` comes from mneme_round_weights for this variant;
    /// `scratch` holds mneme_levels_byte_count(rows, inputs) bytes. Both are aligned like floats. It computes only the
    /// outputs from `start` up to `end`, which are multiples of the panel width.
    void (*_Nonnull linear)(const float *_Nonnull input, size_t rows, size_t inputs, const void *_Nonnull packed,
                            const float *_Nonnull bias, size_t outputs, size_t start, size_t end,
                            mneme_activation activation, void *_Nonnull scratch, float *_Nonnull output);

    /// The rotation that `linear` applies to a row. It also stretches, by the root of its width.
    void (*_Nonnull rotate)(const float *_Nonnull row, size_t count, float *_Nonnull output);
} mneme_integer_kernels;

/// The variants this processor can run, fastest first; nil after the last one. There may be none.
const mneme_integer_kernels *_Nullable mneme_integer_kernels_at(size_t index);

/// Rotates row-major weights [outputs][inputs], rounds them to 8 bits with a scale for each output, and packs them into
/// panels of mneme_rounded_byte_count(outputs, inputs) bytes in all.
void mneme_round_weights(const mneme_integer_kernels *_Nonnull kernels, const float *_Nonnull weights, size_t outputs,
                         size_t inputs, void *_Nonnull packed);

size_t mneme_rounded_byte_count(size_t outputs, size_t inputs);
size_t mneme_levels_byte_count(size_t rows, size_t inputs);

#ifdef __cplusplus
}
#endif
