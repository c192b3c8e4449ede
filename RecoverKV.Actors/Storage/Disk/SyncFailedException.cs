using System.Runtime.InteropServices;

namespace RecoverKV.Actors.Storage;

/// <summary>A file or directory could not be synced. The operating system may have discarded the unwritten pages, so a
/// second sync can succeed without writing them. The data must be written again.</summary>
/// <param name="path">The file or directory.</param>
/// <param name="error">The error number of the system, which becomes <see cref="Exception.HResult"/>.</param>
internal sealed class SyncFailedException(string path, int error)
    : IOException($"{path} cannot be synced: {Marshal.GetPInvokeErrorMessage(error)}", error);
