/**
 * `Object.entries` for an object whose keys come from a caller or a peer. `Object.entries`, `Object.values`, `Object.assign` and `...` put
 * keys that are numbers in a table with predictable hashes, so 60,000 chosen keys take 2 s (Node.js 20). `Object.keys` and `for…in` do not.
 */
export function entriesOf<Value = unknown>(object: Readonly<Record<string, Value>> | object): [key: string, value: Value][] {
  return Object.keys(object).map((key) => [key, (object as Record<string, Value>)[key] as Value]);
}
