using RecoverKV.Actors.Output;
using RecoverKV.Client;

namespace RecoverKV.Host;

/// <summary>Writes to a terminal with <see cref="Printable"/> escaped, except for newlines and tabs. Each write
/// is escaped separately, so a character that is split between two writes appears as escaped bytes.</summary>
internal sealed class EscapingStream(Stream terminal) : WriteOnlyStream
{
    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer) =>
        terminal.Write(Printable.Escape(buffer, keepLayout: true));

    /// <inheritdoc/>
    public override void Flush() => terminal.Flush();
}
