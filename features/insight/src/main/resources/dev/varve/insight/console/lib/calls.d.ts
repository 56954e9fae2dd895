// The requests to the server. Only the type checker reads this file.
import type { Data } from './bytes.js';

/** Parameters that are null, undefined or false are left out. */
export type Query = Record<string, Data | number | boolean | null | undefined>;

export interface Call {
  /** Without a leading slash, such as `v1/keys`. */
  path: string;
  method?: string;
  query?: Query;
  headers?: Record<string, string>;
  body?: Data | Blob;
  signal?: AbortSignal;
}
