using System.Runtime.CompilerServices;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace RecoverKV.Actors.Storage.Disk;

/// <summary>A process has one SQLite provider, which the application may choose. A node also calls the native library
/// directly, and would crash if it passed it the handles of another one.</summary>
internal static class SqliteLibrary
{
    /// <summary>The native library that the node calls.</summary>
    public const string Name = "e_sqlite3";

    // Earlier versions can lose a commit while a second connection copies the write-ahead log, as that of the journal
    // does: https://sqlite.org/wal.html#walresetbug
    private const int Oldest = 3_051_003;

    /// <exception cref="NodeFailedException">The process uses another library, or one that is too old.</exception>
    public static void Check()
    {
        // The first use of Microsoft.Data.Sqlite would replace a provider that the application has set but not frozen.
        if (Chosen() is null or Name) RuntimeHelpers.RunClassConstructor(typeof(SqliteConnection).TypeHandle);
        if (raw.GetNativeLibraryName() is not Name and var other)
        {
            throw new NodeFailedException(
                $"This process uses the SQLitePCLRaw provider \"{other}\", but a node needs \"{Name}\". Use that "
                + "provider, or run the node in a process of its own.");
        }

        if (raw.sqlite3_libversion_number() >= Oldest) return;
        throw new NodeFailedException(
            $"The SQLitePCLRaw provider \"{Name}\" has SQLite {raw.sqlite3_libversion().utf8_to_string()}, which can "
            + "lose commits. A node needs 3.51.3 or later; upgrade the package SQLitePCLRaw.bundle_e_sqlite3.");
    }

    private static string? Chosen()
    {
        try
        {
            return raw.GetNativeLibraryName();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // SQLitePCLRaw throws a plain Exception while it has no provider.
            return null;
        }
    }
}
