using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>How values are printed: in their form, with a newline after.</summary>
internal static class VersionOutput
{
    /// <summary>A value alone.</summary>
    public static void WriteValue(Terminal terminal, ReadOnlySpan<byte> value, ByteForm form)
    {
        terminal.Output.Write(form.Print(value));
        terminal.Output.Write("\n"u8);
        terminal.Output.Flush();
    }

    /// <summary>What a write of one key did: its uid, and the version before it if there was one.</summary>
    public static void WriteWritten(Terminal terminal, WriteResult result, ByteForm form)
    {
        terminal.Out.WriteLine($"uid {result.Uid}");
        if (result.PreviousOmitted)
            terminal.Error.WriteLine(
                "recoverkv: the write was applied, but the previous value is unknown because the original response was "
                + "lost");
        if (result.Previous is not [{ } previous, ..]) return;
        terminal.Out.Write("old ");
        WriteValue(terminal, previous.Value.Span, form);
    }
}
