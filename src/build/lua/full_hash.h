/*
 * Makes Lua hash every byte of a string below 1 MiB. Lua 5.1 samples 32 bytes, so jobs that differ only in their id
 * collide, and a script that reads many of them takes quadratic time.
 *
 * lstring.c has the word `step` three times: it declares the distance between two samples, and uses it twice. The
 * macros rename the declaration and replace the uses. `l` is the length of the string.
 *
 * A fourth `step` does not compile. The third leaves a mark in the library, which the build script looks for.
 */
#ifdef lstring_c
#define step STEP_AT(__COUNTER__)
#define STEP_AT(count) STEP_NAME(count)
#define STEP_NAME(count) STEP_##count
#define STEP_0 unused_step
#define STEP_1 ((l >> 20) + 1)
#define STEP_2 ({ static const char mark[] __attribute__((used)) = "Lua hashes whole strings"; STEP_1; })
#endif
