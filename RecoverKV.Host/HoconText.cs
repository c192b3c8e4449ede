using System.Text.Encodings.Web;
using System.Text.Json;

namespace RecoverKV.Host;

internal static class HoconText
{
    /// <summary>A HOCON string. Its escapes are those of JSON.</summary>
    public static string Quote(string text, JavaScriptEncoder? encoder = null) =>
        $"\"{JsonEncodedText.Encode(text, encoder)}\"";
}
