// Conflicts between the API keys and usage plans of different origins, and the updates that a key table gets.
import APIModel
import Catalog
import Runtime
import Testing

@Suite struct KeyCatalogTests {
  private func digest(_ number: Int) -> SHA256Digest { SHA256Digest(hex: String(repeating: "\(number)", count: 64))! }

  private func key(_ name: String, _ value: Int, isEnabled: Bool = true, plans: [String] = []) -> APIKey {
    APIKey(name: name, digest: digest(value), isEnabled: isEnabled, plans: plans)
  }

  @Test func keysWithOneValueAreServedUnderTheFirstNameWithAllPlans() {
    var catalog: KeyCatalog = KeyCatalog()
    catalog.set(key: CatalogKey(key("a", 1, plans: ["admin"])), id: "a", from: .adminAPI)
    catalog.set(key: CatalogKey(key("id", 1, plans: ["aws.p"])), id: "id", from: .awsAPI)
    catalog.configure(["z", "b"].map { Declarations(origin: .stack($0), keys: [key("\($0).k", 1, plans: ["\($0).p"])]) })
    #expect(catalog.servedKeys == [key("z.k", 1, plans: ["z.p", "b.p", "aws.p"])])
    #expect(catalog.listed.map(\.id) == ["z.k", "b.k", "id", "a"])
    #expect(catalog.listed.map(catalog.alias) == [nil, "z.k", "z.k", "z.k"])
  }

  @Test func aDeployerCannotDisableAConfiguredKeyButAStackCan() {
    var catalog: KeyCatalog = KeyCatalog()
    let file: Declarations = Declarations(origin: .file, keys: [key("acme", 1)])
    catalog.configure([file])
    catalog.set(key: CatalogKey(key("id", 1, isEnabled: false, plans: ["aws.p"])), id: "id", from: .awsAPI)
    #expect(catalog.servedKeys == [key("acme", 1)])
    catalog.configure([file, Declarations(origin: .stack("s"), keys: [key("s.k", 1, isEnabled: false)])])
    #expect(catalog.servedKeys == [key("acme", 1, isEnabled: false)])
  }

  @Test func aKeyOfTheAdminAPIIsHiddenWhileAnotherOriginHasItsName() {
    var catalog: KeyCatalog = KeyCatalog()
    catalog.set(key: CatalogKey(key("acme", 1)), id: "acme", from: .adminAPI)
    catalog.configure([Declarations(origin: .file, keys: [key("acme", 2)])])
    #expect(catalog.servedKeys == [key("acme", 2)])
    catalog.configure([])
    #expect(catalog.servedKeys == [key("acme", 1)])
  }

  @Test func thePartsOfAStackAreJoinedEvenIfTheyDisagreeOnAValue() {
    var catalog: KeyCatalog = KeyCatalog()
    catalog.configure(
      [1, 2].map { Declarations(origin: .stack("s"), keys: [key("s.k", $0)], plans: [UsagePlan(name: "s.p", apis: ["api\($0)"])]) })
    #expect(catalog.servedPlans == [UsagePlan(name: "s.p", apis: ["api1", "api2"])])
    #expect(Set(catalog.servedKeys) == [key("s.k", 1), key("s.k", 2)])
  }

  @Test func updatesAlwaysAddUpToWhatIsServed() {
    var random: SeededRandom = SeededRandom(seed: 7)
    var catalog: KeyCatalog = KeyCatalog()
    var (keys, plans): ([SHA256Digest: APIKey], [String: UsagePlan]) = ([:], [:])
    for _ in 0..<3_000 {
      let (name, exists): (String, Bool) = ("\(random.below(5))", random.below(4) != 0)
      let next: APIKey = key(name, Int(random.below(5)), isEnabled: random.below(3) != 0, plans: ["\(random.below(3))"])
      let plan: UsagePlan = UsagePlan(name: name, apis: next.plans)
      switch random.below(4) {
      case 0: catalog.configure(exists ? [Declarations(origin: .file, keys: [next], plans: [plan])] : [])
      case 1: catalog.set(plan: exists ? CatalogPlan(plan) : nil, id: name, from: .awsAPI)
      case let choice: catalog.set(key: exists ? CatalogKey(next) : nil, id: name, from: choice == 2 ? .awsAPI : .adminAPI)
      }
      if random.below(3) == 0 { continue }
      for update in catalog.takeUpdates() {
        switch update {
        case .set(let key): keys[key.digest] = key
        case .remove(let digest): keys[digest] = nil
        case .setPlan(let plan): plans[plan.name] = plan
        case .removePlan(let name): plans[name] = nil
        }
      }
      #expect(Set(keys.values) == Set(catalog.servedKeys) && Set(plans.values) == Set(catalog.servedPlans))
    }
  }
}
