using System.Collections;
using System.Globalization;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>Writes JSON as the gateway of etcd 3.5 does, because scripts search it as text. Protobuf's own formatter
/// adds spaces, and escapes other characters than Go.</summary>
internal static class GatewayJson
{
    /// <summary>The text of a message, in pieces of about <see cref="Pieces.Size"/>.</summary>
    public static IEnumerable<string> Of(IMessage message, string before = "", string after = "")
    {
        var text = new StringBuilder(before);
        foreach (var piece in Append(text, message)) yield return piece;
        yield return text.Append(after).ToString();
    }

    public static string Quote(string value)
    {
        var text = new StringBuilder("\"");
        foreach (var next in value)
        {
            _ = next switch
            {
                '"' or '\\' => text.Append('\\').Append(next),
                '\n' => text.Append("\\n"),
                '\r' => text.Append("\\r"),
                '\t' => text.Append("\\t"),
                < ' ' or '<' or '>' or '&' or '\u2028' or '\u2029' =>
                    text.Append(CultureInfo.InvariantCulture, $"\\u{(int)next:x4}"),
                _ => text.Append(next),
            };
        }

        return text.Append('"').ToString();
    }

    // Takes the text out of the builder whenever that has a whole piece.
    private static IEnumerable<string> Append(StringBuilder text, IMessage message)
    {
        var separator = "";
        var list = (message as IListMessage)?.List;
        text.Append('{');
        foreach (var field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            var content = list is { Count: > 0 } && list.Field == field.FieldNumber
                ? list.Messages
                : field.Accessor.GetValue(message);
            if (IsDefault(content)) continue;
            text.Append(separator).Append('"').Append(field.Name).Append(field.IsRepeated ? "\":[" : "\":");
            separator = "";
            foreach (var value in field.IsRepeated ? (IEnumerable)content : new[] { content })
            {
                text.Append(separator);
                separator = ",";
                if (value is Api.Event { IsShared: true } shared)
                    text.Append(shared.Json ??= string.Concat(Of(shared)));
                else if (value is IMessage inner) foreach (var piece in Append(text, inner)) yield return piece;
                else if (value is ByteString bytes) foreach (var piece in Append(text, bytes)) yield return piece;
                else text.Append(Scalar(field, value));
                if (text.Length >= Pieces.Size) yield return Take(text);
            }

            if (field.IsRepeated) text.Append(']');
        }

        text.Append('}');
    }

    private static IEnumerable<string> Append(StringBuilder text, ByteString bytes)
    {
        text.Append('"');
        for (var at = 0; at < bytes.Length; at += Pieces.Size)
        {
            if (at > 0) yield return Take(text);
            text.Append(Convert.ToBase64String(bytes.Span[at..Math.Min(bytes.Length, at + Pieces.Size)]));
        }

        text.Append('"');
    }

    private static string Take(StringBuilder text)
    {
        var piece = text.ToString();
        text.Clear();
        return piece;
    }

    private static bool IsDefault(object? value) => value is Enum choice
        ? NumberOf(choice) == 0
        : value is null or false or 0 or 0U or 0L or 0UL or "" or ByteString { IsEmpty: true } or IList { Count: 0 };

    private static int NumberOf(Enum choice) => Convert.ToInt32(choice, CultureInfo.InvariantCulture);

    private static string Scalar(FieldDescriptor field, object value) => value switch
    {
        string text => Quote(text),
        bool isSet => isSet ? "true" : "false",
        long or ulong => FormattableString.Invariant($"\"{value}\""),
        Enum choice => $"\"{field.EnumType.FindValueByNumber(NumberOf(choice)).Name}\"",
        _ => FormattableString.Invariant($"{value}"),
    };
}
