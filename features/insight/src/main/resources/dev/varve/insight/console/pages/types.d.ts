// The types of the pages. Only the type checker reads this file.

type Bytes = Uint8Array;
type Action = import('../lib/command.js').Action;
type Child = import('../lib/dom.js').Child;
type Query = import('../lib/calls.js').Query;
type View = import('../lib/view.js').View;

/** A key in a listing with `sizes=true`. Only a collection has `type` and `size`. */
interface Entry {
  key: Bytes;
  bytes: number;
  revision: string;
  type?: string;
  size?: number;
  ttl?: string;
}

/** A version of a key. */
interface Version {
  /** The value or its start; null for a collection. */
  value: Bytes | null;
  /** The length of the whole value. */
  bytes: number;
  etag: string;
  /** When the key expires, by the browser's clock; 0 for never. */
  deadline: number;
}

/** A row of the page Live. */
interface Change {
  number: number;
  time: number;
  kind: string;
  key: Bytes;
  /** The key as the filter sees it. */
  text: string;
  /** The start of the value, or a description. */
  detail: Bytes | string;
  bytes?: number;
}

type Right = Record<string, string | boolean>;

interface User {
  name: string;
  disabled: boolean;
  rights: Right[];
  secrets: { id: string; created: string; expires?: string | null; lastUsed?: string | null }[];
}

/** A user as the page shows it, with the ETag of this version. */
interface Shown {
  user: User;
  etag: string;
}

/** Returns the newest version, which can change while a dialog is open. */
type Latest = () => Shown;

/** A way to write bytes in a text area. */
interface Notation {
  write: (bytes: Bytes) => string;
  read: (text: string) => Bytes;
}

/** What was read of the chosen key. `id` has the key, its revision, and the page of its items. */
interface Content {
  id: string;
  start?: Bytes | null;
  image?: string | false | null;
  page?: ItemPage;
  /** The items before the page, in reverse order. */
  previous?: ItemPage;
  /** The consumer groups of a stream. */
  groups?: ItemPage;
}

type ItemString = string | { base64: string };

/** An answer of `/v1/items`. */
interface ItemPage {
  type: string;
  /** The number of all items. */
  size: number;
  items: any[];
  next: string | null;
}

/** An empty `id` hides the region. `closed` is the address without the choice. */
type ShowChosen = (root: HTMLElement, id: string, title: Child, closed: string, content: Child) => void;

/** A place in the tree. */
interface Place {
  /** What the listed keys begin with. */
  prefix: Bytes;
  /** The prefixes of the root and of the enclosing folders. */
  folders: Bytes[];
  /** The last of `folders`. */
  folder: Bytes;
  /** Null if both `/` and `:` separate. */
  separator: string | null;
  /** The number of the Redis database. */
  database: number;
}

/** The sizes of one level of the tree, once they are known. */
interface Usage {
  id: string;
  total?: string;
  folders?: Map<string, { keys: number; bytes: number; estimated: boolean }>;
}
