using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using CsCheck;
using Xunit.Sdk;

namespace RecoverKV.Specs;

/// <summary>Generated cases are reproducible, and no spec bypasses <see cref="Sampling"/>.</summary>
public sealed class SamplingSpec
{
    private static readonly Gen<int[]> Numbers = Gen.Int[0, 1_000_000].Array[1, 20];

    [Fact]
    public void A_seed_determines_every_case()
    {
        var seed = Sampling.NextSeed();
        List<long> first = [], second = [];

        Gen.Long.Sample(first.Add, iter: 500, seed);
        Gen.Long.Sample(second.Add, iter: 500, seed);

        Assert.Equal(500, first.Count);
        Assert.InRange(first.Distinct().Count(), 250, 500);
        Assert.Equal(first, second);
    }

    [Fact]
    public void The_seed_is_fixed() => Assert.Equal(Sampling.NextSeed(), Sampling.NextSeed());

    [Fact]
    public void A_failure_is_shrunk_and_reports_a_seed_that_repeats_it()
    {
        int[] failed = [];

        var failure = Assert.Throws<XunitException>(() => Numbers.Sample(IsShort, iter: 2000));

        Assert.IsType<InRangeException>(failure.InnerException);
        Assert.Equal(5, failed.Length);
        var (smallest, seed) = (failed, failure.Message.Split("CsCheck_Seed=")[1].Split(' ')[0]);
        failed = [];
        var again = Assert.Throws<XunitException>(() => Numbers.Sample(IsShort, iter: 1, seed));
        Assert.Equal(smallest, failed);
        Assert.Equal(failure.Message, again.Message);

        void IsShort(int[] numbers)
        {
            if (numbers.Length > 4) failed = numbers;
            Assert.InRange(numbers.Length, 0, 4);
        }
    }

    [Fact]
    public void A_predicate_that_is_false_fails() =>
        Assert.Throws<XunitException>(() => Numbers.Sample(numbers => numbers.Length == 0));

    [Fact]
    public void No_spec_samples_with_CsCheck_itself_or_uses_an_unseeded_Random() =>
        AssertSeeded(typeof(SamplingSpec).Assembly, "Print", "get_Iter", "get_Seed");

    // The compiled calls are inspected, because a call of CsCheck's Sample looks like one of Sampling's in the source.
    internal static void AssertSeeded(Assembly specs, params string[] callsOfCsCheck)
    {
        using var assembly = new PEReader(File.OpenRead(specs.Location));
        var metadata = assembly.GetMetadataReader();
        var called = metadata.MemberReferences.Select(metadata.GetMemberReference)
            .Where(member => member.Parent.Kind == HandleKind.TypeReference)
            .ToLookup(member => NameOf((TypeReferenceHandle)member.Parent));

        Assert.Equal(
            callsOfCsCheck,
            called["CsCheck.Check"].Select(member => metadata.GetString(member.Name)).Order(StringComparer.Ordinal));
        Assert.NotEmpty(called["System.Random"]);
        Assert.False(called["System.Random"].Any(IsUnseeded), "A spec uses Random.Shared or new Random().");

        string NameOf(TypeReferenceHandle handle)
        {
            var type = metadata.GetTypeReference(handle);
            return $"{metadata.GetString(type.Namespace)}.{metadata.GetString(type.Name)}";
        }

        // The second byte of a method's signature is the number of its parameters.
        bool IsUnseeded(MemberReference member) => metadata.GetString(member.Name) is "get_Shared" or ".ctor"
            && metadata.GetBlobBytes(member.Signature)[1] == 0;
    }
}
