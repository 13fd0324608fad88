using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Numerics;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace SsBroker.Tests;

/// <summary>A job arrives as it was sent, or its class is rejected.</summary>
internal static class JobClassTests
{
    private static readonly Destination Plain = new(Stage.Jobs.From, Stage.Jobs.To) { UseEnvelope = false };

    public static async Task PrivateSettersAndReadOnlyMembersArrive(Stage stage)
    {
        Equal(19.99m, (await TravelAsync(stage, Refund.Of(19.99m))).Amount);
        Equal(5m, (await TravelAsync(stage, PartialRefund.OfFive())).Amount);
        var cancel = await TravelAsync(stage, new Cancel(new(42), new(43), [new(44)]));
        Equal((42, 43, 44), (cancel.Id.Value, cancel.Other!.Value.Value, cancel.More[0].Value));
        var sent = new Evt();
        Equal(sent, await TravelAsync(stage, sent));
        Equal("ann", (await TravelAsync(stage, new Bound("ann"))).Name);
    }

    public static async Task TheItemsOfACollectionWithoutASetterAreReplaced(Stage stage)
    {
        Equal("1 2 3", string.Join(' ', (await TravelAsync(stage, new Invoices { Ids = { 1, 2, 3 } })).Ids));
        var sent = new Defaults(7) { Kept = { 2 }, Prices = { ["Tea"] = 3 }, Array = { [1] = 5 }, Lazy = { 6 } };
        sent.Cleared.Clear();
        sent.Waiting.Enqueue(8);
        var job = await TravelAsync(stage, sent);
        Equal(JsonSerializer.Serialize(sent), JsonSerializer.Serialize(job));
        Equal(3, job.Prices["TEA"]);
        Equal(1, (await ReceiveAsync<Defaults>("""{"type":"Defaults","number":1}""")).Kept.Single());
    }

    public static async Task AJobLeavesSharedDefaultsAlone()
    {
        var job = await ReceiveAsync<Mail>("""{"type":"Mail","copies":["ann"],"tags":["Urgent"],"headers":{"From":"bob"},"parts":[7]}""");
        Equal(("ann", true, "bob", 7), (job.Copies.Single(), job.Tags.Contains("URGENT"), job.Headers["FROM"], job.Parts.Single()));
        Equal("""{"Copies":[],"Tags":["new"],"Headers":{},"Parts":[]}""", JsonSerializer.Serialize(new Mail()));
    }

    public static async Task AValueWithoutPublicMembersIsNotSent(Stage stage)
    {
        foreach (var job in new object[] { new Expire(new(7), null, []), new Expire(null, new Instant(7), []), new Expire(null, null, [new(7)]) })
        {
            await Throws<ArgumentException>("Instant has no public member", () => SendAsync(stage, job));
        }
        await Throws<ArgumentException>("Secretive has no public member", () => SendAsync(stage, new Secretive { Id = 7 }));
        Equal(null, (await TravelAsync(stage, new Expire(null, null, []))).At);
        Equal("""{"type":"Sweep"}""", await SendAsync(stage, new Sweep { Scratch = 1, Cache = 2 }));
    }

    public static async Task AStructFollowsItsConstructor()
    {
        const string Complete = """{"type":"Price","money":{"amount":2,"currency":"EUR"},"id":{"value":7},"pair":{"item1":1}}""";
        var job = await ReceiveAsync<Price>(Complete);
        Equal(new Price(new(2, "EUR", null, 1m, DayOfWeek.Monday), new(7), (1, null)), job);
        Equal(0m, (await ReceiveAsync<Price>(Complete.Replace("\"amount\"", "\"rate\":0,\"amount\"", StringComparison.Ordinal))).Money.Rate);

        await using var site = await Site.StartAsync(jobs => jobs.On((Price _) => { }));
        foreach (var name in new[] { "amount", "currency", "value", "item1" })
        {
            var answer = await site.PostAsync(Complete.Replace(name, "other", StringComparison.Ordinal));
            Equal(500, answer.Status);
            Contains(name, answer.Text);
        }
    }

    public static async Task PrivateFieldsBehindGettersArrive(Stage stage)
    {
        var sent = new Basket();
        sent.Add("tea");
        sent.Add("pot");
        Equal(JsonSerializer.Serialize(sent), JsonSerializer.Serialize(await TravelAsync(stage, sent)));
    }

    public static async Task ComputedAndIgnoredMembersStayAllowed(Stage stage)
    {
        var job = await TravelAsync(stage, new Quote([2, 3]) { Next = new([1]), Scratch = Stream.Null });
        Equal((5, 10, 1m, "5", 3, "v1", false), (job.Total, job.Doubled.Sum(), job.Tax, job.Label, job.Largest, job.Version, job.HasScratch));
        Equal(1, job.Next!.Total);
    }

    public static async Task AClassThatCannotBeReadBackIsRejectedAtStartup()
    {
        await using var site = new Site();
        var jobs = site.App.MapJobs("/jobs");
        foreach (var (handler, reason) in new (Delegate, string)[]
        {
            ((Unbound _) => { }, "parameter \"cents\""),
            ((Unreadable _) => { }, "Unreadable.Wallets[].Value.Euros depends on a field"),
            ((Wallet _) => { }, "Wallet.Id depends on a field"),
            ((Wallet _) => { }, "Wallet.Large depends on a field"),
            ((Wallet _) => { }, "Wallet.Each depends on a field"),
            ((Unreadable _) => { }, "Unreadable.Any cannot be read back"),
            ((Unreadable _) => { }, "Unreadable.Undo is a stack"),
            ((Unreadable _) => { }, "Unreadable.Fixed cannot be read back"),
            ((Unreadable _) => { }, "Unreadable.Big.Sign"),
            ((Unreadable _) => { }, "Unreadable.Page.Total"),
            ((Unreadable _) => { }, "Unreadable.Pet cannot be read back as a Dog"),
            ((Unreadable _) => { }, "no MailAddress can be created"),
        })
        {
            await Throws<ArgumentException>(reason, () => jobs.On(handler));
        }
    }

    public static async Task ASubclassIsSentOnlyWithAllItsMembers(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        var card = new Card("4111");
        foreach (var job in new[] { new Pay(card), new Pay(new(), [new(), card]) })
        {
            await Throws<ArgumentException>("Card.Number would be lost", () => connection.SendAsync(Plain, job));
            await Throws<ArgumentException>("Card.Number", () => connection.ScheduleAsync(Plain, "pay", job, Schedule.After(TimeSpan.Zero)));
        }
        await Throws<ArgumentException>("Transfer.Fee", () => connection.SendAsync(Plain, new Pay(new Transfer())));
        Equal(new Pay(new()), await TravelAsync(stage, new Pay(new Cash())));
        Equal(new Draw(new Circle(2)), await TravelAsync(stage, new Draw(new Circle(2))));
    }

    public static async Task OnlyAnExplicitKindReachesTheHandlerOfAnotherClass(Stage stage)
    {
        await using var site = await Site.StartAsync(jobs => jobs.On((Drafts.Command _) => { }));
        await Throws<ArgumentException>("Drafts+Command", () => SendAsync(stage, new Users.Command(7)));
        Equal(await SendAsync(stage, new Drafts.Command(7)), await SendAsync(stage, new SharedCommand(7)));
        // Each class may have an endpoint of its own.
        await using var other = await Site.StartAsync(jobs => jobs.On((Users.Command _) => { }));
        Contains("8", await SendAsync(stage, new Users.Command(8)));
    }

    /// <summary>The texts are those that the package 0.3.0 writes.</summary>
    public static async Task TheJsonOfVersion030IsStillWritten(Stage stage)
    {
        foreach (var (job, json) in Released())
        {
            Equal(json, await SendAsync(stage, job));
        }
        // Another program may be able to read this class.
        Equal("""{"type":"Unbound","euros":2}""", await SendAsync(stage, new Unbound { Euros = 2 }));
    }

    public static async Task TheJsonOfVersion030IsStillRead(Stage stage)
    {
        object? received = null;
        await using var site = await Site.StartAsync(jobs => jobs
            .On((Refund job) => { received = job; }).On((Invoices job) => { received = job; })
            .On((Draw job) => { received = job; }).On((Everyday job) => { received = job; }));
        foreach (var (_, json) in Released())
        {
            Equal(Answer.Done, await site.PostAsync(json));
            Equal(json, await SendAsync(stage, received!));
        }
    }

    private static (object Job, string Json)[] Released() =>
    [
        (Refund.Of(19.99m), """{"type":"Refund","amount":19.99}"""),
        (new Invoices { Ids = { 1, 2 } }, """{"type":"Invoices","ids":[1,2]}"""),
        (new Draw(new Circle(2)), """{"type":"Draw","shape":{"$type":"circle","radius":2}}"""),
        (new Everyday(new(2026, 1, 2), DayOfWeek.Monday, [1, 2], (3, null), new(null), [4], 5) { Name = "Köln", Filled = { 6 } },
            """{"type":"Everyday","day":"2026-01-02","weekday":"Monday","bytes":"AQI=","pair":{"item1":3,"item2":null},"boxed":"""
            + """{"value":null},"numbers":[4],"any":5,"n":"Köln","filled":[6],"length":4}"""),
    ];

    private static async Task<string> SendAsync(Stage stage, object job)
    {
        await using var connection = await stage.ConnectAsync();
        await connection.SendAsync(Plain, job);
        return (await stage.SqlAsync("WAITFOR (RECEIVE TOP (1) CAST(message_body AS nvarchar(max)) FROM dbo.shop_queue)"))!;
    }

    private static async Task<T> ReceiveAsync<T>(string json)
    {
        List<T> received = [];
        await using var site = await Site.StartAsync(jobs => jobs.On((T job) => received.Add(job)));
        Equal(Answer.Done, await site.PostAsync(json));
        return received.Single();
    }

    private static async Task<T> TravelAsync<T>(Stage stage, T job) => await ReceiveAsync<T>(await SendAsync(stage, job!));

    private class Refund
    {
        public decimal Amount { get; private set; }

        public static Refund Of(decimal amount) => new() { Amount = amount };

        protected void Add(decimal amount) => Amount += amount;
    }

    private sealed class PartialRefund : Refund
    {
        public static PartialRefund OfFive()
        {
            var refund = new PartialRefund();
            refund.Add(5);
            return refund;
        }
    }

    private readonly struct OrderId(int value)
    {
        public int Value { get; } = value;
    }

    private sealed record Cancel(OrderId Id, OrderId? Other, List<OrderId> More);

    private sealed record Evt
    {
        public readonly Guid Field = Guid.NewGuid();

        public Guid EventId { get; } = Guid.NewGuid();
    }

    private sealed class Bound(string name)
    {
        public string Name { get; } = name;
    }

    private sealed class Invoices
    {
        public List<int> Ids { get; } = [];
    }

    private sealed record Defaults(int Number)
    {
        public List<int> Kept { get; } = [1];
        public HashSet<int> Cleared { get; } = [1];
        public Dictionary<string, int> Prices { get; } = new(StringComparer.OrdinalIgnoreCase);
        public int[] Array { get; } = [0, 0];
        public Queue<int> Waiting { get; } = [];
        public System.Text.Json.Nodes.JsonArray Json { get; } = [1];
        public List<int> Lazy => field ??= [];
    }

    private sealed class Mail
    {
        private static readonly List<string> Nobody = [];
        private static readonly HashSet<string> New = new(StringComparer.OrdinalIgnoreCase) { "new" };
        private static readonly SortedDictionary<string, string> NoHeaders = new(StringComparer.OrdinalIgnoreCase);
        private static readonly Collection<int> NoParts = [];

        public IReadOnlyList<string> Copies { get; } = Nobody;
        public HashSet<string> Tags { get; } = New;
        public SortedDictionary<string, string> Headers { get; } = NoHeaders;
        public ICollection<int> Parts { get; } = NoParts;
    }

    private readonly struct Instant(long ticks)
    {
        public override string ToString() => $"{ticks}";
    }

    private sealed record Expire(Instant? At, object? Any, List<Instant> Others);

    private sealed class Secretive
    {
        internal int Id { get; set; }
    }

    private sealed class Sweep
    {
        [JsonIgnore]
        internal int Cache;

        [JsonIgnore]
        internal int Scratch { get; set; }
    }

    private readonly record struct Money(decimal Amount, string Currency, string? Note, decimal Rate = 1m, DayOfWeek? Day = DayOfWeek.Monday)
    {
        public Money(decimal euros)
            : this(euros, "EUR", null)
        {
        }
    }

    private sealed record Price(Money Money, OrderId Id, (int, string?) Pair);

    private class Aggregate<T>
    {
        private readonly List<T> lines = [];
        private readonly List<T> history = [];
        private readonly Queue<T> pending = [];
        private int changes;

        public int Count => lines.Count;
        public IReadOnlyCollection<T> Lines => lines.AsReadOnly();
        public IEnumerable<T> History => history;
        public T[] Pending => pending.ToArray();

        public int Version
        {
            get
            {
                // Such a call is what a coverage tool inserts.
                Thread.SpinWait(1000);
                return changes;
            }
        }

        public void Add(T line)
        {
            lines.Add(line);
            history.Insert(0, line);
            pending.Enqueue(line);
            changes++;
        }
    }

    private sealed class Basket : Aggregate<string>;

    private sealed record Quote(List<int> Prices)
    {
        private readonly decimal rate = 0.2m;
        private readonly Lazy<int> largest = new(() => Prices.Max());

        public Quote? Next { get; init; }
        [JsonIgnore]
        public Stream? Scratch { get; init; }
        public bool HasScratch => Scratch is not null;
        public int Total => Prices.Sum();
        public List<int> Doubled => Prices.ConvertAll(price => price * 2);
        public ReadOnlyCollection<int> Alias => Prices.AsReadOnly();
        public decimal Tax => Total * rate;
        public int Largest => largest.Value;
        public string Label => field ??= $"{Total}";
        public DateTime Expires => DateTime.UtcNow.AddDays(Total switch { 0 => 0.5, 1 => 2, 2 => 4, _ => 7 });
        public string Version { get; } = "v1";
    }

    private sealed class Unbound(int cents = 0)
    {
        public int Euros { get; set; } = cents / 100;
    }

    private sealed class Wallet
    {
        private readonly List<int> coins = [];
        private readonly Guid id = Guid.NewGuid();

        public string Id => id.ToString();
        public decimal Euros => Cents() / 100m;
        public IEnumerable<int> Large => coins.Where(coin => coin > 50);

        public IEnumerable<int> Each
        {
            get
            {
                yield return coins[0];
            }
        }

        private int Cents() => coins.Sum();
    }

    private sealed class Page : List<int>
    {
        public int Total { get; set; }
    }

    [JsonDerivedType(typeof(Dog))]
    private record Pet;

    private sealed record Dog(string Name) : Pet;

    private sealed record Unreadable(
        Dictionary<string, Wallet> Wallets, IComparable Any, Stack<int> Undo, ReadOnlyCollection<int> Fixed, BigInteger? Big, Page Page, Pet Pet,
        System.Net.Mail.MailAddress Address);

    private record Method
    {
        public virtual int Fee => 0;
    }

    private sealed record Transfer : Method
    {
        public override int Fee { get; } = 2;
    }

    private sealed record Card(string Number) : Method;

    private sealed record Cash : Method;

    private sealed record Pay(Method Method, Method[]? Others = null);

    [JsonDerivedType(typeof(Circle), "circle")]
    private abstract record Shape;

    private sealed record Circle(int Radius) : Shape;

    private sealed record Draw(Shape Shape);

    private sealed record Box<T>(T Value);

    private sealed record Everyday(
        DateOnly Day, [property: JsonConverter(typeof(JsonStringEnumConverter))] DayOfWeek Weekday, byte[] Bytes, (int, string?) Pair,
        Box<string?> Boxed, ImmutableArray<int> Numbers, object Any)
    {
        [JsonPropertyName("n")]
        public required string Name { get; init; }
        public List<int> Filled { get; set; } = [];
        public int Length => Name.Length;
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    private static class Users
    {
        public sealed record Command(int Id);
    }

    private static class Drafts
    {
        public sealed record Command(int Id);
    }

    [JobType("Command")]
    private sealed record SharedCommand(int Id);
}
