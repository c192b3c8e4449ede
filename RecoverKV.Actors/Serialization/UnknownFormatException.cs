namespace RecoverKV.Actors.Serialization;

/// <summary>Data has a format that this build does not know, typically because a newer build wrote it.</summary>
internal sealed class UnknownFormatException(string message) : FormatException(message)
{
    /// <summary>
    /// Runs a decoder, and reports a <see cref="FormatException"/> as an unknown format. Use it where a failure does
    /// not indicate disk corruption, for example after the checksum has been verified.
    /// </summary>
    public static T UnlessKnown<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (FormatException e)
        {
            throw new UnknownFormatException(e.Message);
        }
    }
}
