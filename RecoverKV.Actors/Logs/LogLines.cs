using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using RecoverKV.Client;

namespace RecoverKV.Actors.Logs;

/// <summary>The values of <c>recoverkv.log-format</c>.</summary>
internal enum LogFormat
{
    Text,
    Json,
}

/// <summary>Formats an entry as one line. No text in an entry can end that line or control a terminal.</summary>
internal static class LogLines
{
    /// <summary>Begins the text line of <see cref="LogEvents.NodeFailed"/>, like the error of any command.</summary>
    public const string FailurePrefix = "recoverkv: ";

    private const int MaxLength = 16 * 1024;

    /// <summary><c>TIME LEVEL SOURCE: MESSAGE &lt;- EXCEPTIONS [ID NAME]</c></summary>
    public static string Text(LoggedEvent entry)
    {
        if (entry.Type == LogEvents.NodeFailed) return FailurePrefix + OneLine(entry.Message);
        var text = $"{entry.Source}: {entry.Message}";
        for (var cause = entry.Exception; cause is not null; cause = cause.InnerException)
            text += $" <- {cause.GetType().Name}: {cause.Message}";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{Time(entry)} {Level(entry)} {OneLine(text)} [{entry.Type.Id} {entry.Type.Name}]");
    }

    /// <summary>A JSON object with the properties that docs/reference/logs.md lists.</summary>
    public static string Json(string node, LoggedEvent entry)
    {
        var buffer = new ArrayBufferWriter<byte>();
        // The default encoder also escapes quotes, angle brackets and all non-ASCII text, which only HTML needs.
        var options = new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
        using (var json = new Utf8JsonWriter(buffer, options))
        {
            json.WriteStartObject();
            json.WriteString("time", Time(entry));
            json.WriteString("level", Level(entry));
            json.WriteNumber("eventId", entry.Type.Id);
            json.WriteString("eventName", entry.Type.Name);
            json.WriteString("node", node);
            json.WriteString("source", OneLine(entry.Source));
            json.WriteString("message", OneLine(entry.Message));
            if (entry.Exception is { } exception)
                json.WriteString("exception", string.Join('\n', exception.ToString().Split('\n').Select(OneLine)));
            foreach (var (name, value) in entry.Fields)
            {
                if (value is int or long) json.WriteNumber(name, Convert.ToInt64(value, CultureInfo.InvariantCulture));
                else json.WriteString(name, OneLine(Convert.ToString(value, CultureInfo.InvariantCulture) ?? ""));
            }

            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    /// <summary>Replaces line breaks with spaces, and escapes other control characters.</summary>
    public static string OneLine(string text) => Printable.Excerpt(text.ReplaceLineEndings(" "), MaxLength);

    private static string Time(LoggedEvent entry) =>
        entry.Time.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    private static string Level(LoggedEvent entry) => entry.Type.Level switch
    {
        LogLevel.Debug => "DEBUG",
        LogLevel.Information => "INFO",
        LogLevel.Warning => "WARNING",
        _ => "ERROR",
    };
}
