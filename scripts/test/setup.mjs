// Loaded into each test file by `scripts/test.mjs`.
import assert from 'node:assert/strict';
import { createHook } from 'node:async_hooks';
import { createRequire } from 'node:module';

// Not imported, because the first import fixes the named exports, and `describe` changes below.
const test = createRequire(import.meta.url)('node:test');

const GRACE_MS = 30_000;

// A test can leave a server or timer open, most often when it fails. The process of the file would then never end. So the file fails if its
// process still runs some time after the last test.
const hook = hookEnabledBy(() => test.after(() => void setTimeout(fail, GRACE_MS).unref()));

// node:test follows each promise with an async hook, to know which test runs. This makes the tests up to twice as slow. Only the body of a
// `describe` needs it, so that tests and hooks find their suite. Inside of a test, use `context.test` and `context.after`.
if (hook !== undefined && process.versions.node.startsWith('20.')) {
  hook.disable();
  let depth = 0;
  test.describe = new Proxy(test.describe, {
    apply(original, self, args) {
      assert.notEqual(args.at(-1).constructor.name, 'AsyncFunction', 'the body of describe must not be async');
      if (depth++ === 0) hook.enable();
      try {
        return Reflect.apply(original, self, args);
      } finally {
        if (--depth === 0) hook.disable();
      }
    },
  });
  assert.equal((await import('node:test')).describe, test.describe, 'the tests would not find their suites');
  // Without the hook, node:test fails the file for these errors, but does not print their stack.
  for (const event of ['uncaughtException', 'unhandledRejection']) {
    process.on(event, (error) => {
      console.error(`${event}:`, error);
      process.exitCode = 1;
    });
  }
}

// Without a message, assert.ok looks for its own call in the source file. Node.js 20 searches at the position in the compiled code
// instead. This search may never end, and the test would hang instead of fail.
const { ok } = assert;
assert.ok = (value, message = 'the value is falsy') => ok(value, message);

function hookEnabledBy(action) {
  const prototype = Object.getPrototypeOf(createHook({}));
  const { enable } = prototype;
  let enabled;
  prototype.enable = function () {
    enabled = this;
    return enable.call(this);
  };
  action();
  prototype.enable = enable;
  return enabled;
}

function fail() {
  console.error(
    `${process.argv[1]}: all tests have ended, and these keep the process alive: ${process.getActiveResourcesInfo().join(', ')}`,
  );
  process.exit(1);
}
