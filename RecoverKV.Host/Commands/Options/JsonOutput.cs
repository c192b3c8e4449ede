using System.Buffers;
using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Records;

namespace RecoverKV.Host.Commands;

/// <summary><c>--json</c>: every result is one JSON object on a line of its own.</summary>
internal static class JsonOutput
{
    private const string Name = "--json";

    /// <summary>Creates the option.</summary>
    public static Option<bool> NewOption() => Arguments.Flag(Name, "Print JSON, one object per line.");

    /// <summary>Groups subcommands, each of which takes the option.</summary>
    public static Command Group(string name, string description, params Command[] commands)
    {
        var group = new Command(name, description);
        foreach (var command in commands) group.Add(command.With(NewOption()));
        return group;
    }

    /// <summary>Whether the option was given.</summary>
    public static bool IsRequested(ParseResult parsed) =>
        parsed.CommandResult.Children.Any(child => child is OptionResult { Option.Name: Name, Implicit: false });

    /// <summary>Prints a result as an object if the option was given, and otherwise as a line of text.</summary>
    /// <param name="terminal">Where it goes.</param>
    /// <param name="parsed">The command line.</param>
    /// <param name="text">The line; null if the command prints nothing without the option.</param>
    /// <param name="fields">Writes the fields of the object.</param>
    public static void Print(Terminal terminal, ParseResult parsed, string? text, Action<Utf8JsonWriter> fields)
    {
        if (IsRequested(parsed)) Write(terminal, fields);
        else if (text is not null) terminal.Out.WriteLine(text);
    }

    /// <summary>Prints an object.</summary>
    public static void Write(Terminal terminal, Action<Utf8JsonWriter> fields)
    {
        var line = new ArrayBufferWriter<byte>();
        Write(line, fields);
        terminal.Output.Write(line.WrittenSpan);
        terminal.Output.Flush();
    }

    /// <summary>Appends an object and a newline to a buffer.</summary>
    public static void Write(IBufferWriter<byte> output, Action<Utf8JsonWriter> fields)
    {
        using (var json = new Utf8JsonWriter(output, NdjsonFormat.Writing))
        {
            json.WriteStartObject();
            fields(json);
            json.WriteEndObject();
        }

        output.Write("\n"u8);
    }

    /// <summary>Writes a key or value as a string, or as NAMEBase64 if it is not valid UTF-8.</summary>
    public static void WriteBytes(this Utf8JsonWriter json, string name, ReadOnlyMemory<byte> bytes, ByteForm form) =>
        NdjsonFormat.WriteProperty(json, name, form.Print(bytes.Span));

    /// <summary>Writes the fields of a key with its value and metadata.</summary>
    public static void WriteItem(this Utf8JsonWriter json, KeyValue item, ByteForm form, bool withValue = true)
    {
        json.WriteBytes("key", item.Key.Bytes, form);
        if (withValue) json.WriteBytes("value", item.Value, form);
        json.WriteNumber("uid", item.Uid);
        json.WriteNumber("createRevision", item.CreateRevision);
        json.WriteNumber("modRevision", item.ModRevision);
        json.WriteNumber("version", item.Version);
        json.WriteNumber("lease", item.Lease);
    }

    /// <summary>Writes the fields that say where a write was applied.</summary>
    public static void WritePosition(this Utf8JsonWriter json, long uid, long revision)
    {
        json.WriteNumber("uid", uid);
        json.WriteNumber("revision", revision);
    }

    /// <summary>Writes an array of strings.</summary>
    public static void WriteStrings(this Utf8JsonWriter json, string name, IEnumerable<string> strings)
    {
        json.WriteStartArray(name);
        foreach (var text in strings) json.WriteStringValue(text);
        json.WriteEndArray();
    }

    /// <summary>Writes an array with one object per item.</summary>
    public static void WriteObjects<T>(this Utf8JsonWriter json, string name, IEnumerable<T> items, Action<T> fields)
    {
        json.WriteStartArray(name);
        foreach (var item in items)
        {
            json.WriteStartObject();
            fields(item);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
