using System.CommandLine;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>Prints keys, values and the results of writes.</summary>
internal static class VersionOutput
{
    /// <summary>Prints a value that stands alone, and so may span several lines.</summary>
    public static void WriteValue(Terminal terminal, ReadOnlySpan<byte> value, ByteForm form, bool endsLine = true)
    {
        terminal.Output.Write(form.Print(value));
        if (endsLine) terminal.Output.Write("\n"u8);
        terminal.Output.Flush();
    }

    /// <summary>Prints a key or value among other lines.</summary>
    public static void WriteLine(Terminal terminal, ReadOnlySpan<byte> bytes, ByteForm form) =>
        WriteValue(terminal, AsLine(terminal, bytes, form), ByteForm.Text);

    /// <summary>A key or value for a line among others. On a terminal its newlines are escaped, so that it cannot
    /// imitate those lines.</summary>
    public static ReadOnlySpan<byte> AsLine(Terminal terminal, ReadOnlySpan<byte> bytes, ByteForm form) =>
        terminal.OutputIsTerminal ? form.PrintInLine(bytes) : form.Print(bytes);

    /// <summary>Prints the uid of a write of one key, and its previous value if that is asked for.</summary>
    public static void WriteWritten(
        Terminal terminal, ParseResult parsed, WriteResult result, ByteForm form, bool withPrevious,
        bool isDelete = false)
    {
        var previous = withPrevious && result.Previous is [var first, ..] ? first : null;
        JsonOutput.Print(terminal, parsed, $"uid {result.Uid}", json =>
        {
            if (isDelete && !result.PreviousOmitted) json.WriteNumber("deleted", 1);
            json.WritePosition(result.Uid, result.Revision);
            if (result.PreviousOmitted) json.WriteBoolean("omitted", true);
            if (previous is not null) json.WriteBytes("previous", previous.Value, form);
        });
        if (withPrevious && result.PreviousOmitted)
            terminal.Error.WriteLine(
                "recoverkv: the write was applied, but the previous value is unknown because the original response was "
                + "lost");
        if (previous is null || JsonOutput.IsRequested(parsed)) return;
        terminal.Out.Write("old ");
        WriteLine(terminal, previous.Value.Span, form);
    }
}
