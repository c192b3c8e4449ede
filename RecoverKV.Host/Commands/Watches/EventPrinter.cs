using System.Buffers;
using System.Globalization;
using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Commands;

/// <summary>Prints events, a line each.</summary>
/// <param name="output">Where they go.</param>
/// <param name="form">The form of keys and values.</param>
/// <param name="json">Whether a line is a JSON object; else it is for people.</param>
/// <param name="interrupt">Ends the wait for who reads them.</param>
internal sealed class EventPrinter(Stream output, ByteForm form, bool json, CancellationToken interrupt)
{
    private readonly ArrayBufferWriter<byte> _lines = new();

    /// <summary>The word for what happened.</summary>
    public static string WordOf(in WatchEvent told) => told.Kind == WatchEventKind.Put ? "put" : "delete";

    /// <summary>Prints the events of one revision.</summary>
    public async Task PrintAsync(IReadOnlyList<WatchEvent> events)
    {
        foreach (var told in events)
        {
            if (json) WriteJson(told);
            else WriteText(told);
        }

        // A pipe that is full takes no notice of a token.
        await Task.Run(() => output.Write(_lines.WrittenSpan), CancellationToken.None).WaitAsync(interrupt);
        await output.FlushAsync(interrupt);
        _lines.ResetWrittenCount();
    }

    private void WriteText(in WatchEvent told)
    {
        if (told.Previous is { } previous) WriteText(told.Revision, "old", previous);
        WriteText(told.Revision, WordOf(told), told.Item);
    }

    private void WriteText(long revision, string what, KeyValue item)
    {
        _lines.Write(Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{revision} {what} ")));
        _lines.Write(form.PrintInLine(item.Key.Bytes.Span));
        if (item.Version > 0)
        {
            _lines.Write(" "u8);
            _lines.Write(form.PrintInLine(item.Value.Span));
        }

        _lines.Write("\n"u8);
    }

    private void WriteJson(WatchEvent told) => JsonOutput.Write(_lines, writer =>
    {
        writer.WriteNumber("revision", told.Revision);
        writer.WriteString("event", WordOf(told));
        writer.WriteBytes("key", told.Item.Key.Bytes, form);
        if (told.Kind == WatchEventKind.Put)
        {
            writer.WriteBytes("value", told.Item.Value, form);
            writer.WriteNumber("createRevision", told.Item.CreateRevision);
            writer.WriteNumber("version", told.Item.Version);
            writer.WriteNumber("lease", told.Item.Lease);
        }

        if (told.Previous is { } previous) writer.WriteBytes("previous", previous.Value, form);
    });
}
