// The core's only import and only source of randomness. The caller supplies the seed, so runs are reproducible.

@_exported import Randomness
