using RecoverKV.Client.Connection;

namespace RecoverKV.Specs.Client;

/// <summary>Lists of nodes as they come from files, variables and chats.</summary>
public sealed class EndpointListSpec
{
    [Theory]
    [InlineData("a:1,b")]
    [InlineData(" a:1 , b, ")]
    [InlineData("a:1;b;")]
    [InlineData("a:1 b")]
    [InlineData("\uFEFFa:1\r\nb\r\n")]
    [InlineData("a:1\u200B,\u00A0b")]
    public void Any_usual_separator_gives_the_same_nodes(string list) =>
        Assert.Equal(["a:1", "b:4051"], EndpointList.Parse(list));

    [Theory]
    [InlineData("a 4051", "'4051' is not a valid contact point")]
    [InlineData("https://a:1", "it is a URL")]
    [InlineData("\"a:1,b:2\"", "it contains a quote")]
    [InlineData("\u201Ca:1\u201D", "it contains a typographic quote (U+201C)")]
    [InlineData("kv\u20131:1", "it contains a typographic dash (U+2013)")]
    public void Anything_else_is_refused_with_its_cause(string list, string cause) => Assert.Contains(
        cause, Assert.Throws<ArgumentException>(() => EndpointList.Parse(list)).Message, StringComparison.Ordinal);

    [Fact]
    public void The_items_of_an_array_are_trimmed_but_not_split()
    {
        Assert.Equal([new("a", 1), new ContactPoint("b", 2)], ContactPoint.ParseAll(["\uFEFFa:1\r", " b:2"]));
        Assert.Contains(
            "it is a list", Assert.Throws<ArgumentException>(() => ContactPoint.ParseAll(["a:1,b:2"])).Message,
            StringComparison.Ordinal);
    }
}
