using RecoverKV.Client.Network;

namespace RecoverKV.Host.Shell;

/// <summary>Refuses what wikis, chats and editors put in place of quotes and spaces. Taken literally, it would become
/// part of a key, so that a comparison would silently test another key.</summary>
internal static class PastedText
{
    /// <summary>Checks a part of a line that is outside quotes.</summary>
    /// <exception cref="UsageException">It has such a character.</exception>
    public static void CheckUnquoted(string text)
    {
        for (var i = 0; i < text.Length; i++)
        {
            var c = text[i];
            if (StrayCharacters.IsQuoteAt(text, i)) throw Refuse(c, "write \" or ' instead");
            if (!char.IsAscii(c) && StrayCharacters.IsBlank(c)) throw Refuse(c, "remove it or type a plain space");
        }
    }

    /// <summary>Checks a quoted word that no space follows: its real end may have been a typographic quote.</summary>
    /// <exception cref="UsageException">It has one.</exception>
    public static void CheckRunOn(string text)
    {
        if (text.FirstOrDefault(StrayCharacters.IsDoubleQuote) is not '\0' and var c)
            throw new UsageException($"{StrayCharacters.Name(c)} does not close a quote; write \" instead");
    }

    private static UsageException Refuse(char c, string remedy) => new(
        $"found {StrayCharacters.Name(c)} outside quotes; {remedy}, or put the word in \"...\" to keep the character");
}
