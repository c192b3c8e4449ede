using System.Globalization;

namespace RecoverKV.Actors.Storage;

/// <summary>R10: the tables of a <see cref="CheckpointFile"/>, and the migrations from earlier formats.</summary>
internal static class CheckpointSchema
{
    /// <summary>The first format with <see cref="LeaseAges"/>.</summary>
    public const int FirstWithLeaseAges = 4;

    /// <summary>The first format with <see cref="Access"/>.</summary>
    public const int FirstWithAccess = 5;

    /// <summary>The format of a file that has had a user with a bcrypt hash. Its tables are those of format 5.
    /// </summary>
    public const int FirstWithBcrypt = 6;

    /// <summary>What format 2 adds: client leases and key history.</summary>
    public const string Second = """
        ALTER TABLE checkpoint ADD COLUMN leases INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE checkpoint ADD COLUMN first_change INTEGER NOT NULL DEFAULT 1;
        ALTER TABLE checkpoint ADD COLUMN last_change INTEGER NOT NULL DEFAULT 0;
        CREATE TABLE leases (
          id INTEGER PRIMARY KEY,
          granted INTEGER NOT NULL,
          time_to_live INTEGER NOT NULL,
          checksum INTEGER NOT NULL
        );
        CREATE TABLE history (
          first INTEGER PRIMARY KEY,
          last INTEGER NOT NULL,
          changes BLOB NOT NULL,
          checksum INTEGER NOT NULL
        );
        """;

    /// <summary>
    /// R10: what format 3 adds, the table of <see cref="KeyBlocks"/>. Earlier formats have one row per key, in the
    /// table <c>records</c>.
    /// </summary>
    public const string Blocks = """
        CREATE TABLE blocks (
          id INTEGER PRIMARY KEY,
          start BLOB NOT NULL UNIQUE,
          records BLOB NOT NULL,
          checksum INTEGER NOT NULL
        );
        """;

    /// <summary>R13: what format 4 adds, the lease clock and the ages of leases.</summary>
    public static readonly string LeaseAges = string.Create(CultureInfo.InvariantCulture, $"""
        ALTER TABLE checkpoint ADD COLUMN lease_clock INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE leases ADD COLUMN counted_from INTEGER NOT NULL DEFAULT 0;
        PRAGMA user_version = {FirstWithLeaseAges};
        """);

    /// <summary>What format 5 adds: users and roles, and the owners of sessions. A file gets it only with its first
    /// such record, so builds without users read every file that has none, and refuse every other.</summary>
    public static readonly string Access = string.Create(CultureInfo.InvariantCulture, $"""
        ALTER TABLE checkpoint ADD COLUMN access INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE sessions ADD COLUMN owner INTEGER NOT NULL DEFAULT 0;
        CREATE TABLE access (
          id INTEGER PRIMARY KEY,
          record BLOB NOT NULL,
          checksum INTEGER NOT NULL
        );
        PRAGMA user_version = {FirstWithAccess};
        """);

    private static readonly string Bytes = Convert.ToHexString([.. Enumerable.Range(0, 256).Select(i => (byte)i)]);

    // SQL for the value of a byte, found as its position in a blob of all byte values.
    private static string Byte(string at) => $"(instr(bytes, substr(records, {at}, 1)) - 1)";

    private static string Int32(string at) => string.Join(
        " | ", Enumerable.Range(0, 4).Select(i => $"({Byte($"{at} + {i}")} << {8 * i})"));

    // SQL that decodes a varint. SQLite evaluates it only if a query uses the column.
    private static string Number(int number) => $"""
        (WITH RECURSIVE number (place, count, shift, part) AS (
          SELECT at + 9, 0, 0, 0
          UNION ALL
          SELECT
            place + 1, count + ({Byte("place")} < 128), CASE WHEN {Byte("place")} < 128 THEN 0 ELSE shift + 7 END,
            CASE shift WHEN 0 THEN 0 ELSE part END | (({Byte("place")} & 127) << shift)
          FROM number WHERE count <= {number}
        ) SELECT part FROM number WHERE count > {number})
        """;

    private const string Next = "at + 9 + numbers + key + value";

    /// <summary>
    /// SQL views that decode each <see cref="State.KeyBlock"/> into one row per key. They are for SQLite's own tools,
    /// and must work in old versions of them.
    /// </summary>
    public static readonly string Views = string.Create(CultureInfo.InvariantCulture, $"""
        CREATE VIEW records AS
          WITH RECURSIVE
          all_bytes (bytes) AS (VALUES (x'{Bytes}')),
          steps (block, at, numbers, key, value) AS (
            SELECT id, 1, {Byte("9")}, {Int32("1")}, {Int32("5")} FROM blocks JOIN all_bytes WHERE records <> x''
            UNION ALL
            SELECT block, {Next}, {Byte($"{Next} + 8")}, {Int32(Next)}, {Int32($"{Next} + 4")}
            FROM steps CROSS JOIN blocks ON id = block CROSS JOIN all_bytes WHERE {Next} <= length(records)
            ORDER BY 1, 2
          )
          SELECT
            substr(records, at + 9 + numbers, key) AS key, substr(records, at + 9 + numbers + key, value) AS value,
            {Number(0)} + {Number(3)} AS uid, {Number(0)} - {Number(1)} AS created, {Number(0)} AS modified,
            {Number(2)} AS version, {Number(4)} AS lease
          FROM steps CROSS JOIN blocks ON id = block CROSS JOIN all_bytes;
        CREATE VIEW texts AS
          SELECT CAST(key AS TEXT) AS key, CAST(value AS TEXT) AS value, uid, created, modified, version FROM records;
        """);

    /// <summary>The schema of a new file, which has format 4.</summary>
    public static readonly string New = string.Create(CultureInfo.InvariantCulture, $"""
        PRAGMA page_size = {CheckpointFile.PageBytes};
        BEGIN;
        PRAGMA application_id = {CheckpointFile.ApplicationId};
        CREATE TABLE checkpoint (
          id INTEGER PRIMARY KEY CHECK (id = 1),
          replica TEXT NOT NULL,
          cluster BLOB NOT NULL,
          uid INTEGER NOT NULL,
          revision INTEGER NOT NULL,
          compacted INTEGER NOT NULL,
          keys INTEGER NOT NULL,
          digest INTEGER NOT NULL,
          sessions INTEGER NOT NULL,
          session_bytes INTEGER NOT NULL,
          log BLOB NOT NULL,
          checksum INTEGER NOT NULL
        );
        CREATE TABLE sessions (
          id INTEGER PRIMARY KEY,
          low_water INTEGER NOT NULL,
          used INTEGER NOT NULL,
          answers BLOB NOT NULL,
          checksum INTEGER NOT NULL
        );
        {Second}
        {Blocks}
        {Views}
        {LeaseAges}
        COMMIT;
        """);
}
