using RecoverKV.Client;

namespace RecoverKV.Actors.Storage;

/// <summary>Formats exceptions for operators.</summary>
internal static class Failures
{
    /// <summary>The message on one line and without a final period, for use within a longer message.</summary>
    public static string OneLine(this Exception failure) => Printable.Line(failure.Message).TrimEnd('.');
}
