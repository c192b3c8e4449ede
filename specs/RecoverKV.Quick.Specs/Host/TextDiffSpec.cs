using System.Text;
using CsCheck;
using RecoverKV.Server;

namespace RecoverKV.Specs.Host;

public sealed class TextDiffSpec
{
    [Theory]
    [InlineData("a", "a", "")]
    [InlineData("a", "b", "-a|+b")]
    [InlineData("", "a\n", "+a")]
    [InlineData("a\n", "a", " a|-")]
    [InlineData("a\n\nb", "a\nx\nb", " a|-|+x| b")]
    [InlineData("a\r\n", "a\n", "-a\r|+a")]
    [InlineData("1\n2\n3\na\n4\n5\n6\n7\n", "1\n2\n3\n4\n5\n6\n7\né\n",
        "@2 unchanged lines| 3|-a| 4|@2 unchanged lines| 7|+é")]
    public void A_diff_shows_the_changed_lines_with_their_context(string before, string after, string expected) =>
        Assert.Equal(expected, string.Join('|', Diff(before, after, 1).Select(l => " -+@"[(int)l.Kind] + l.Text)));

    [Fact]
    public void Binary_values_have_no_diff()
    {
        Assert.Null(TextDiff.Of("a"u8, [0xff]));
        Assert.Null(TextDiff.Of("a\0"u8, "a"u8));
    }

    [Fact]
    public void A_diff_has_both_texts_and_keeps_their_longest_common_subsequence()
    {
        var text = Gen.String[Gen.Char['a', 'c'], 0, 8];
        Gen.Select(text, text).Where((a, b) => a != b).Sample((a, b) =>
        {
            var diff = AssertHasBoth(a, b);
            Assert.Equal(Common(a, b), diff.Count(line => line.Kind == DiffKind.Same));
        }, iter: 2000);

        static int Common(ReadOnlySpan<char> a, ReadOnlySpan<char> b) => a.IsEmpty || b.IsEmpty ? 0
            : a[0] == b[0] ? 1 + Common(a[1..], b[1..]) : Math.Max(Common(a[1..], b), Common(a, b[1..]));
    }

    [Fact]
    public void Too_many_lines_are_one_replacement_and_a_long_diff_is_cut()
    {
        var (a, b) = (new string('a', 300), new string('b', 300));
        Assert.Equal(3, AssertHasBoth($"x{a}y{a}z", $"x{b}y{b}z").Count(line => line.Kind == DiffKind.Same));
        var many = new string('\n', 10_000);
        Assert.Equal(DiffKind.Removed, Diff($"a{many}a", $"b{many}b", 3)[1].Kind);
        Assert.Equal([new(DiffKind.Removed, "a"), new(DiffKind.Added, "b")], Diff($"{many}a", $"{many}b", 0).Skip(1));

        var cut = Diff("", new string('\n', 100_000), 3);
        Assert.Equal((TextDiff.MaxLines + 1, DiffKind.Skipped), (cut.Count, cut[^1].Kind));
    }

    // Each character is a line.
    private static IReadOnlyList<DiffLine> AssertHasBoth(string a, string b)
    {
        var diff = Diff(string.Join('\n', a.ToCharArray()), string.Join('\n', b.ToCharArray()), int.MaxValue);
        Assert.Equal(a, string.Concat(diff.Where(line => line.Kind != DiffKind.Added).Select(line => line.Text)));
        Assert.Equal(b, string.Concat(diff.Where(line => line.Kind != DiffKind.Removed).Select(line => line.Text)));
        return diff;
    }

    private static IReadOnlyList<DiffLine> Diff(string before, string after, int context) =>
        TextDiff.Of(Encoding.UTF8.GetBytes(before), Encoding.UTF8.GetBytes(after), context)!;
}
