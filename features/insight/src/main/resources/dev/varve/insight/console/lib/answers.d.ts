// The answers of the server, as docs/reference/routes.md describes them. Only the type checker reads this file.

export interface Reports<T> {
  nodes: (T & { node: string })[];
  missing: { node: string; reason: string }[];
}

export interface Member {
  id: string;
  http: string | null;
  role: string;
  voter: boolean;
  learner: boolean;
  reachable: boolean;
  lag: number;
  trouble: string | null;
  version: string | null;
}

export interface Cluster {
  cluster: string | null;
  node: string;
  leader: string | null;
  term: number;
  level: number;
  oldestVersion: string;
  members: Member[];
  awaited?: { id: string; learner: boolean }[];
  sharded?: boolean;
  certificates: { id: string; port: string; expires: string; expired: boolean }[];
}

export interface Comparison {
  equal: boolean | null;
  revision: number | null;
  nodes: { id: string; entries: number | null; digest: string | null; trouble: string | null }[];
  differences: { id: string; start: string; end: string }[];
  shards?: (Comparison & { shard: number })[];
}

export interface Finding {
  repository?: string;
  id: string;
  severity: string;
  node: string | null;
  message: string;
  remedy: string;
}

export interface Findings {
  findings: Finding[];
  nodes: { node: string; freeBytes: number | null; totalBytes: number | null; syncMicros: number | null }[];
}

export interface HistoryReport {
  stepSeconds: number;
  times: number[];
  series: { name: string; values: (number | null)[] }[];
}

/** The values of all series of one node at one time. */
export type Sample = Record<string, number | null>;

export interface Line {
  label: string;
  values: (number | null)[];
  /** The number of a colour of the style sheet. */
  color: number;
  dashed?: boolean;
}

export interface Load {
  reads: number;
  writes: number;
  readBytes: number;
  writtenBytes: number;
}

export interface Busy extends Load {
  name?: string;
  name64?: string;
  hidden?: boolean;
  cut?: boolean;
}

export type BusyList = 'keys' | 'prefixes' | 'users' | 'clients';

export interface Top {
  windows: (Load & Record<BusyList, Busy[]> & {
    seconds: number;
    coveredMillis: number;
    shards?: (Load & { id: number; middle: KeyBound | null })[];
    spanning?: Load;
  })[];
}

export interface SlowRequest {
  id: number;
  node: string;
  time: string;
  micros: number;
  protocol: string;
  operation: string;
  user: string | null;
  client: string;
  requestBytes: number;
  answerBytes: number;
  outcome: string;
  stages: { stage: string; micros: number }[];
  gcPauseMicros: number;
}

export interface Slow {
  thresholdMicros: number;
  total: number;
  requests: SlowRequest[];
}

export interface Space {
  keys: number;
  bytes: number;
  estimated: boolean;
}

export interface Usage extends Space {
  complete: boolean;
  omitted: number;
  children: Space[];
}

export interface Damage {
  running: boolean;
  passes: number;
  files: number;
  bytes: number;
  found: number;
  repaired: number;
  damages: { file: string; offset: number; reason: string }[];
}

export interface Repository {
  name: string;
  /** Null if the reports name no repository. */
  repository: { location: string; host: string } | null;
  backup: string | null;
  archive: string | null;
  verified: string | null;
  reported: string | null;
  intervalMillis: number | null;
  damagedObjects: number | null;
  periods: { from: string; to: string }[];
  backups: { time: string; sizeBytes: number; spoiled: boolean }[];
  failures: { task: string; time: string; message: string; ended: string | null }[];
  drill: { time: string; durationMillis: number; moment: string | null; error: string | null } | null;
}

export interface Backups {
  repositories: Repository[];
}

export interface KeyBound {
  key?: string;
  key64?: string;
  cut?: boolean;
  hidden?: boolean;
}

export interface Quota extends KeyBound {
  id: number;
  prefix?: string;
  prefix64?: string;
  maxBytes: number;
  whenFull: string;
  usedBytes: number;
  counted: boolean;
  evictedKeys: number;
  refusedWrites: number;
  slowedWrites: number;
  evictableBytes: number;
}

export interface ServerEvent {
  time: string;
  kind: string;
  action: string;
  node: string;
  user: string | null;
  range: { start: KeyBound | null; end: KeyBound | null } | null;
  count: number;
  warning: boolean;
  message: string;
}

export interface EventList {
  events: ServerEvent[];
  more: boolean;
}

export interface Replica {
  node: string;
  state: string;
  sizeBytes: number;
  lag: number;
  trouble: string | null;
}

export interface Shard {
  id: number;
  start: KeyBound | null;
  end: KeyBound | null;
  leader: string | null;
  sizeBytes: number;
  dataBytes?: number | null;
  replicas: Replica[];
  pinned?: boolean;
  starting?: boolean;
}

export interface RetiredShard extends Shard {
  mergedInto: number;
  note: string | null;
}

export interface ShardNode {
  id: string;
  answers: boolean;
  replicas: number;
  replicaLimit: number;
  roomBytes: number;
  diskBytes: number;
  zone: string | null;
  draining: boolean;
  votes: boolean;
  silentSeconds: number;
}

export interface Job {
  number: number;
  kind: string;
  step: string;
  shard: number;
  child?: number | null;
  partner?: number | null;
  at: KeyBound | null;
  from: string | null;
  to: string | null;
  started: string;
  ended?: string | null;
  doneBytes: number;
  totalBytes: number;
  note: string | null;
  rule: string | null;
  reason?: string | null;
}

export interface Shards {
  replicas: number;
  shards: Shard[];
  retired?: RetiredShard[];
  gaps?: Pick<Shard, 'start' | 'end'>[];
  kept: KeyBound[];
  jobs: Job[];
  nodes: ShardNode[];
  balancer: {
    paused: boolean;
    splitBytes: number;
    replaceAfterSeconds: number;
    obstacles: { rule: string; cause: string; node: string | null; text: string }[];
  } | null;
}
