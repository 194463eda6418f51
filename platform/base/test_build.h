#pragma once
// Test builds make checks that the product cannot afford or must not fail on: reading a field that
// a cache has pruned fails a CHECK, and writes to the API use fieldValidation=Strict.

namespace tripod {

/// True in builds with a sanitizer, and in every program that links a definition of its own (the
/// unit tests and tripod-checked do).
/// Constant for the life of the program.
bool is_test_build();

}  // namespace tripod
