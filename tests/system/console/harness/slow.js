// A slow server: the changes that a tab sends wait until the test lets them go on.
import { eventually } from './waiting.js';

/**
 * Holds each request of a tab that is not a GET. `next` waits for one, and returns Playwright's route: `fallback()`
 * passes it on to the server, `fulfill()` answers it, and `abort()` breaks its connection.
 */
export async function slowServer(page) {
  const held = [];
  await page.route(/\/v1\//, (route) => (route.request().method() === 'GET' ? route.fallback() : held.push(route)));
  return { held, next: () => eventually(() => held.shift() ?? false) };
}
