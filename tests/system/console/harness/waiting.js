import { setTimeout as sleep } from 'node:timers/promises';

/** The limit of each wait. It is generous, because it only decides how soon a broken test ends. */
export const PATIENCE_MS = 1000 * Number(process.env.PATIENCE ?? 60);

/** Repeats a check until it neither throws nor returns false, and returns its result. */
export async function eventually(check, limitMs = PATIENCE_MS) {
  const deadline = Date.now() + limitMs;
  for (let pause = 20; ; pause = Math.min(2 * pause, 250)) {
    try {
      const result = await check();
      if (result !== false) return result;
      throw new Error(`This stayed false: ${check}`);
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
    await sleep(pause);
  }
}
