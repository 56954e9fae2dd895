package dev.varve.protocol;

/** The paths of the routes that clients use. */
public final class Routes {

    /** The variable part of a path. */
    public static final String ID = "{id}";

    // ---- Keys ----

    public static final String PUT = "/put";
    public static final String READ = "/read";
    public static final String RANGE = "/range";
    public static final String BATCH_PUT = "/batchput";
    public static final String DELETE = "/delete";

    /** The value of one key. */
    public static final String KEY = "/v1/key";

    /** Adds to a counter. */
    public static final String INCREMENT = "/v1/increment";

    /** The keys of a range. */
    public static final String KEYS = "/v1/keys";

    /** Several keys and ranges at one moment. */
    public static final String V1_READ = "/v1/read";

    /** A page of the members of a collection. */
    public static final String ITEMS = "/v1/items";

    /** Several changes, and the conditions for them. */
    public static final String BATCH = "/v1/batch";

    /** The changes of keys, as they are made. */
    public static final String WATCH = "/v1/watch";

    // ---- The state of one server ----

    /** The OpenAPI description of all routes. */
    public static final String OPENAPI = "/openapi.json";

    /** The same for the routes below {@code /v1} that read and write keys. */
    public static final String OPENAPI_KEYS = "/openapi/keys.json";

    public static final String LIVEZ = "/livez";
    public static final String READYZ = "/readyz";
    public static final String METRICS = "/metrics";

    /** The address for Redis clients. */
    public static final String RESP = "/v1/resp";

    public static final String DAMAGE = "/v1/admin/damage";
    public static final String SCRUB = "/v1/admin/scrub";

    // ---- What servers do ----

    public static final String HISTORY = "/v1/admin/history";
    public static final String SLOW = "/v1/admin/slow";
    public static final String TOP = "/v1/admin/top";
    public static final String USAGE = "/v1/admin/usage";
    public static final String FINDINGS = "/v1/admin/findings";
    public static final String EVENTS = "/v1/admin/events";
    public static final String RESTORES = "/v1/admin/events/restores";

    // ---- The cluster ----

    public static final String CLUSTER = "/v1/cluster";
    public static final String MEMBERS = "/v1/cluster/members";

    /** {@link #ID} stands for the name of the learner. */
    public static final String PROMOTE = "/v1/cluster/members/{id}/promote";

    public static final String TRANSFER_LEADERSHIP = "/v1/cluster/transfer-leadership";
    public static final String COMPARE = "/v1/cluster/compare";
    public static final String DIGESTS = "/v1/cluster/digests";

    // ---- Shards ----

    public static final String SHARDS = "/v1/shards";
    public static final String SHARDS_ENABLE = "/v1/shards/enable";
    public static final String SHARDS_SPLIT = "/v1/shards/split";
    public static final String SHARDS_MERGE = "/v1/shards/merge";
    public static final String SHARDS_MOVE = "/v1/shards/move";
    public static final String SHARDS_RECOVER = "/v1/shards/recover";
    public static final String SHARDS_RESTORE = "/v1/shards/restore";
    public static final String SHARDS_CANCEL = "/v1/shards/cancel";

    /** The settings of the balancer. */
    public static final String SHARDS_BALANCER = "/v1/shards/balancer";

    /** The nodes that the balancer empties. */
    public static final String SHARDS_DRAINED = "/v1/shards/drained";

    /** The prefixes inside which no shard is split. */
    public static final String SHARDS_KEPT = "/v1/shards/kept";

    // ---- Quotas ----

    public static final String QUOTAS = "/v1/quotas";

    // ---- Backups ----

    public static final String BACKUP_HOLDS = "/v1/backup/holds";

    /** {@link #ID} stands for the id of the hold. */
    public static final String BACKUP_HOLD = "/v1/backup/holds/{id}";

    /** The variable parts are the id of the hold and the name of a file. */
    public static final String BACKUP_FILE = "/v1/backup/holds/{id}/{id}";

    public static final String BACKUP_LOG = "/v1/backup/log";
    public static final String BACKUP_STATUS = "/v1/backup/status";

    private Routes() {}
}
