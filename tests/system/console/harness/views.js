// The pages of the console on a cluster with the data of the shop.
import { PRODUCT } from './shop.js';

const table = (page, name) => page.getByRole('table', { name, exact: true });

/**
 * Each page with its address, the parts that show that it has its data, and the buttons that open its dialogs.
 * @type {{name: string, address: string, parts: (page: any) => any[], dialogs: (string | RegExp)[]}[]}
 */
export const VIEWS = [
  {
    name: 'overview',
    address: '#/overview',
    parts: (page) => [table(page, 'Nodes'), table(page, 'Recent events'), page.locator('canvas')],
    dialogs: [],
  },
  {
    name: 'keys',
    address: `#/keys?key=${PRODUCT}`,
    parts: (page) => [table(page, 'Keys'), page.getByText('"currency"')],
    dialogs: ['New key', 'Edit', 'Set expiry', 'Delete', 'Delete prefix'],
  },
  {
    name: 'stream',
    address: '#/keys?key=signups',
    parts: (page) => [table(page, 'Consumer groups'), table(page, 'Members')],
    dialogs: [],
  },
  {
    name: 'live',
    address: '#/live',
    parts: (page) => [page.getByText('Watching', { exact: true })],
    dialogs: [],
  },
  {
    name: 'load',
    address: '#/load?window=5m',
    parts: (page) => [table(page, 'Busiest keys'), table(page, 'Slow requests')],
    dialogs: [/^[\d.,]+\sm?s$/],
  },
  {
    name: 'events',
    address: '#/events',
    parts: (page) => [table(page, 'Events')],
    dialogs: [],
  },
  {
    name: 'cluster',
    address: '#/cluster',
    parts: (page) => [page.getByText(/^Disk:/), page.getByRole('button', { name: 'Compare' })],
    dialogs: ['Add a node', /^Make leader/, /^Remove/, 'Compare'],
  },
  {
    name: 'shards',
    address: '#/shards',
    parts: (page) => [page.getByText('There are no shards')],
    dialogs: [],
  },
  {
    name: 'storage',
    address: '#/storage',
    parts: (page) => [table(page, 'Space by prefix'), table(page, 'Live and dead bytes'),
      page.getByText('No damage is known')],
    dialogs: ['Scrub'],
  },
  {
    name: 'backups',
    address: '#/backups',
    parts: (page) => [page.getByText('Last drill'), table(page, 'Periods that can be restored')],
    dialogs: [/^Drop/],
  },
  {
    name: 'users',
    address: '#/users?name=checkout',
    parts: (page) => [table(page, 'Users'), table(page, 'Secrets')],
    dialogs: ['Add user', 'Grant a right', 'Revoke', 'New secret', 'Remove', 'Disable', 'Remove user'],
  },
];

/** Returns when the page shows its data. */
export async function loaded(page, view) {
  for (const part of view.parts(page)) await part.first().waitFor();
}

/** Changes to a view without a reload, and returns when it shows its data. */
export async function visit(page, view) {
  await page.evaluate((address) => (location.hash = address), view.address);
  await loaded(page, view);
}

/** The first button of this name in the content of the page. */
export const opener = (page, name) => page.getByRole('main').getByRole('button', { name, exact: true }).first();
