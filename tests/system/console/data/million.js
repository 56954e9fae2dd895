// A million keys in a thousand folders, and a walk through their tree.

export const FOLDERS = 1000;
export const KEYS_IN_FOLDER = 1000;

const digits = (number) => String(number).padStart(3, '0');

/** Stores the keys `f000/k000` to `f999/k999`. */
export async function storeMillion(server) {
  const FOLDERS_IN_BATCH = 10;
  for (let first = 0; first < FOLDERS; first += FOLDERS_IN_BATCH) {
    const members = Array.from({ length: FOLDERS_IN_BATCH * KEYS_IN_FOLDER }, (_, i) =>
      `"f${digits(first + Math.floor(i / KEYS_IN_FOLDER))}/k${digits(i % KEYS_IN_FOLDER)}":"value"`);
    await server.call('POST', '/batchput', { body: `{${members.join()}}` });
  }
}

/** Each step has a name, the text of the link to click, and the name in the first row afterwards. */
export const STEPS = [
  ['next page of folders', 'Next', 'f100/'],
  ['into a folder', 'f142/', 'k000'],
  ['next page of keys', 'Next', 'k100'],
  ['first page of keys', 'First', 'k000'],
  ['back to the root', 'All keys', 'f000/'],
];

/** Clicks a link of the tree, and returns the milliseconds until the new rows are painted. */
export const step = (page, label, first) => page.evaluate(async ([text, expected]) => {
  const tree = document.querySelector('.tree');
  const start = performance.now();
  const drawn = new Promise((resolve) => {
    const observer = new MutationObserver(() => {
      if (tree.querySelector('tbody a')?.textContent !== expected) return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(resolve));
    });
    observer.observe(tree, { childList: true, subtree: true });
  });
  [...tree.querySelectorAll('a')].find((link) => link.textContent === text).click();
  await drawn;
  return performance.now() - start;
}, [label, first]);
