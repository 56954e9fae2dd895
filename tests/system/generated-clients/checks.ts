// What the two scenarios in TypeScript share.

export function expect(actual: unknown, expected: unknown): void {
  if (JSON.stringify(actual) !== JSON.stringify(expected)) {
    throw new Error(`expected ${JSON.stringify(expected)}, but got ${JSON.stringify(actual)}`);
  }
}

/** Returns the first line of an endless answer, and closes it. */
export async function firstLine(body: ReadableStream<Uint8Array> | null | undefined): Promise<string> {
  const reader = body!.getReader();
  const decoder = new TextDecoder();
  let text = '';
  while (!text.includes('\n')) text += decoder.decode((await reader.read()).value, { stream: true });
  await reader.cancel();
  return text.slice(0, text.indexOf('\n'));
}
