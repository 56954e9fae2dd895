// Reads one connection of `GET /v1/watch`.
import { send } from '../keys/frame.js';

/**
 * Returns when the connection has ended. `receive` gets only complete lines.
 * @param {Query} query @param {AbortSignal} signal @param {() => void} opened @param {(lines: any[]) => void} receive
 */
export async function watch(query, signal, opened, receive) {
  const silence = new AbortController();
  const response = await send({
    path: 'v1/watch', query: { ...query, heartbeat: '2s' }, signal: AbortSignal.any([signal, silence.signal]),
  });
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  opened();
  receive([]);
  for (let rested = Date.now(); reader;) {
    const timer = setTimeout(() => silence.abort(), 6000); // Three heartbeats.
    const { value } = await reader.read().catch(() => ({ value: undefined }));
    clearTimeout(timer);
    if (value === undefined || signal.aborted) return;
    const lines = value.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    receive(lines.filter(Boolean).map((line) => JSON.parse(line)));
    if (Date.now() - rested > 50 && !document.hidden) { // Under a flood, the page must still take clicks.
      await new Promise((resolve) => { setTimeout(resolve); });
      rested = Date.now();
    }
  }
}
