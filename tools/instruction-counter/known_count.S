// Two processes that loop at the same time. Together they execute 4 + 2 * (8 + 6 * ROUNDS)
// instructions, of which 2 * 4 * ROUNDS belong to the crypto extensions.
  .arch armv8-a+crypto
  .global _start
_start:
  mov x0, 17  // clone(SIGCHLD, 0)
  mov x1, 0
  mov x8, 220
  svc 0

  ldr x9, =ROUNDS
1:
  aese v0.16b, v1.16b
  pmull v0.1q, v1.1d, v2.1d
  sha256h q0, q1, v2.4s
  sha256su0 v0.4s, v1.4s
  subs x9, x9, 1
  b.ne 1b

  mov x2, 0  // wait4(the result of clone, 0, 0, 0), which fails at once in the child
  mov x3, 0
  mov x8, 260
  svc 0
  mov x0, 0  // exit(0)
  mov x8, 93
  svc 0
