# What clang-tidy looks for in newer files: faults, not taste. What is switched off finds none here:
# gcc's -Wconversion sees narrowing, strerror is safe with threads in glibc, memcpy has no memcpy_s.
# Handles, containers and reinterpret_cast exist only in C++, and C needs no cast for void *.
# An enum without a zero makes an unset field invalid on purpose. A failed realloc ends the process.
# Whether a condition assigns or counts, and whether sscanf reads a number, is taste.
# The compiler finds reserved identifiers, for which bugprone's check takes as long as all others together.
Checks: >-
  -*,
  bugprone-*,
  -bugprone-dangling-handle,
  -bugprone-sizeof-container,
  -bugprone-casting-through-void,
  -bugprone-multi-level-implicit-pointer-conversion,
  -bugprone-invalid-enum-default-initialization,
  -bugprone-suspicious-realloc-usage,
  -bugprone-assignment-in-if-condition,
  -bugprone-inc-dec-in-conditions,
  -bugprone-unchecked-string-to-number-conversion,
  -bugprone-easily-swappable-parameters,
  -bugprone-implicit-widening-of-multiplication-result,
  -bugprone-narrowing-conversions,
  -bugprone-reserved-identifier,
  clang-diagnostic-reserved-identifier,
  clang-diagnostic-reserved-macro-identifier,
  clang-analyzer-*,
  -clang-analyzer-optin.performance.Padding,
  -clang-analyzer-security.insecureAPI.DeprecatedOrUnsafeBufferHandling,
  cert-err33-c,
  cert-flp30-c,
  cert-pos44-c,
  concurrency-thread-canceltype-asynchronous
WarningsAsErrors: '*'
CheckOptions:
  bugprone-unused-return-value.AllowCastToVoid: true
  cert-err33-c.AllowCastToVoid: true
# how far it follows the paths through a function: with clang's own 225000 it found no more, in five times as long
ExtraArgsBefore: [-Xclang, -analyzer-config, -Xclang, max-nodes=20000, -Wreserved-identifier]
