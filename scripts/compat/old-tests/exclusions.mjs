// Lists the previous release's tests that old-tests.mjs leaves out although they import only public entry points.
// A test that fails because the library behaves differently doesn't belong here, unless it expects a bug.

/** `path` is a test file, or a folder with a trailing slash. */
export const EXCLUSIONS = [
  { path: 'test/lint/trees.test.ts', reason: "It tests that release's lint rules and folders." },
]

/** Single tests that expect the result of a bug that has since been fixed. `title` matches a part of the test's title. */
export const CORRECTED_RESULTS = []
